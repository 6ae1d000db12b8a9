// Package bench compares kgs with its alternatives, and with the limits of its components.
//
//	make bench                 the table; ROUNDS, SECONDS, LINKS and FILL change its duration
//	make bench-against         compares this tree with the build of another commit
//	make bench-large           joins, a failover, a backup, and its restore into the same and a new cluster, with 50 million links
//	make bench SUITE=growth    costs as used keys, aliases, exclusions and the items of a command grow
//	make bench SUITE=aged      redirects, reports and the tasks of admins on a large cluster with DAYS (365) days of visits
//	make bench SUITE=mailing   redirects to a quarter of all links, and the visits that a stop or a crash then loses
//	make bench SUITE=records   the memory of idempotency records, and the speed of writes while the records expire
//	make bench SUITE=overload  one, three and ten times the capacity of each kind of request
//	make bench SUITE=storms    faults while the calls of the client libraries keep arriving; see TestP9_Storms
//
// ONLY=REGEXP chooses rows, curves or steps, and LINKS the size. Every week, the workflow soak.yml runs each SUITE, and
// bench-large with a tenth of the links.
// BenchmarkListCodes in test/real/process measures how fast kgs codes list prints a million voucher codes.
//
// The package is a separate module, so that kgs does not depend on its rivals. All servers are processes on
// loopback with their data on a real disk: kgs as built by make build; etcd, NATS, the echo server and the bare raft
// group as further processes of this test binary (child_test.go); PostgreSQL and Redis as installed. The test
// process generates the load.
//
// Every cluster of kgs maintains the lists of the web page. Redirects come from browsers for at least 30 seconds.
// Their time includes storing the visits, and all of these must be counted.
//
// Except in the latency- and near- rows, the mixed cell and on trios, clients are closed loops, so a latency is that of a server
// with this many requests in flight, not that at a given rate.
//
// A cell is one measurement, and a row compares two of them. Each round measures all cells, in alternating
// order. A row shows the median of each cell over the rounds, so a cell has the same figure in all rows. The row's
// ratio is that of the two medians, and its range covers the ratios of the single rounds. A target within that range
// is "undecided". CPU is the time that all servers together need per key, link or redirect. A round in which the
// rival fails a request counts neither for the rival's median nor for the range. The row has no result unless most
// rounds count.
//
// make bench ONLY=summary measures the rows of docs/benchmarks.md, and saves them as a table and a chart. The
// summary starts with the replicated peers, with and without TLS. Unreplicated peers and upper limits follow.
//
// # The main rows
//
// For rates, 64 clients use the leader, and each waits for its answer. Batches of keys have 16 clients, and
// those of links 8. The generator has minimal parsers for HTTP and Redis, and checks each answer. Rates
// include deferred work, such as compactions, checkpoints and refills of the buffer. kgs has its default
// settings, and uses TLS and tokens only in the -tls rows. Rivals in Go get GOGC=800, the most that kgs uses.
//   - The empty handler returns a constant, with the same HTTP libraries as kgs. It is an upper limit, not a
//     rival.
//   - Keys. kgs and the sequence answer from memory. Batches come as text. Redis 7 pops keys from a list, and
//     syncs before it answers. Neither rival is replicated. The long keys have a prefix, 10 characters of
//     crockford32 and a check character. In the pool's row, each of 16 clients takes single keys from its own
//     pool.
//   - In the keys-replicas rows, Redis has two replicas, and waits for one of them after each pop (WAIT 1). That
//     still promises less than kgs: a failover can promote the replica that lacks the pop, which then repeats the keys.
//   - New links. All keep three copies, and sync before they answer: etcd 3.7, Postgres 15 with quorum
//     commit, and the key-value store of NATS 2.15 with sync always, whose clients share one connection. kgs
//     and Postgres maintain indexes for three orders; the others have none. Only kgs starts with LINKS
//     links. In batches and imports, each product starts empty, and stores FILL links.
//   - Safe to retry. Each request has a new UUIDv7, as with the Go client, and kgs keeps the answer for each
//     link for 24 hours. Postgres stores one more row per request in the same statement, with a unique
//     request id and the new keys. NATS gets a message id, which it remembers for two minutes. Unlike kgs,
//     neither rival checks that a retry has the same content, and Postgres never deletes its ids.
//   - TLS. In the -tls rows, every product has three copies, and uses TLS to its clients and between its servers.
//     kgs requires a token, and the rivals a password. Redis waits for a replica, and new links and redemptions are
//     safe to retry. All clusters start empty. Connections stay open, so handshakes and logins do not count. Before it
//     measures, the benchmark checks that each product uses TLS, and refuses a client without the token or password.
//   - Import. kgs links import reads a file into a new cluster. It remembers each row, so an
//     interrupted import resumes. Postgres has two standbys, and gets a file that already has the keys. One
//     transaction runs COPY and stores a unique id of the file, so an interrupted import starts over.
//     The CPU time includes that of the command or of psql. The file of import-postgres has only URLs.
//   - Import of an export. In import-export, both products get the same links, as another shortener would export
//     them after five years. Each link has a random code of 6 characters, a date and up to two tags, and two in
//     three have visits. Postgres has indexes on the code, the date, the visits and the tags (GIN) while it loads
//     the file. Afterwards, the benchmark reads all links from each product, and compares them with the file.
//   - Campaign. Each product gets half of FILL links, a million by default. Each link has a key of 12 characters, a
//     title, a tag, an expiry and its own idempotency key. A twentieth as many visits go to random links, and that
//     step ends when all reports have them. Then the visited links are exported, and all are deleted by their tag.
//     The last step is kgs cluster compact, or VACUUM, which unlike compact leaves the old text in the log. The
//     -growth rows compare the CPU time per link with that of a campaign of a tenth of the size.
//   - Vouchers. Each request redeems another code, in random order. Postgres has two standbys.
//   - Redirects run for 30 s, on new links in a warm cache, with the headers of browsers. The rate includes
//     the time to store all visits afterwards. In the row of popular links, a hundred links get half of the
//     visits.
//   - Latency. Requests arrive at random times, 500 per second, and do not wait for each other.
//   - Bulk load is kgs links import into a new cluster, or COPY into Postgres with two standbys.
//   - Distance. A relay on loopback delays all traffic between nodes, but not that of clients. A new
//     connection costs a round trip; a refused one costs nothing. Writes arrive at the leader at random
//     times, 200 per second.
//   - Pauses. A follower gets 50 writes per second, without retries. If the other follower wins the election,
//     add a round trip. Both products have empty clusters and default timeouts. SIGSTOP silences a leader,
//     four times per round. A slow disk takes 2 s per sync, and its pause lasts until no write fails or takes
//     over 500 ms. In the row kill, the cluster holds the links of all rows. Eight clients keep writing, and
//     the Go client retries. Most of etcd's pause after kill -9 is its election timer.
//   - The CPU time of the busiest server would limit the rate if each server had its own machine.
//
// # What explains them
//
//   - For single keys, net/http takes three quarters of the leader's time.
//   - Redis pops keys that were made beforehand, while kgs encrypts them. Lookup tables serve short keys.
//     Longer ones need ten blocks of AES each, on several cores, and that work yields to other processes.
//   - A new link waits for a sync at the leader and at a follower. These syncs run in parallel, but under load, the
//     link first waits for the syncs of the previous log entry.
//   - Pebble's compactions delay some new links by tens of milliseconds.
//   - All nodes execute every link, while Postgres's standbys only replay pages. With an idempotency key,
//     each link writes four rows instead of two. An import costs more again, because the records of its rows
//     lie scattered in the store.
//   - Visits of neighboring keys are stored together, except where many keys share a prefix.
//   - Linux frees a killed process's memory before it closes its connections. So the more memory a leader
//     uses, the later the others notice its death.
//
// # The other rows
//
//   - make bench SUITE=overload fails if useful throughput drops by a fifth, a node needs 1 GiB, an election
//     happens or a bystander's redirect fails.
//   - In make bench-against, both builds have a cluster during a round, and take eight turns of SECONDS each.
//     A row shows the round with the median ratio, because noise on the machine affects both builds.
//     Batches and imports divide FILL links (two million) among twenty turns. They finish their compactions after each,
//     so only make bench shows a backlog. Redirects take one long turn, so a change of the host's speed can affect
//     one build alone, and a small difference needs many rounds. COMMIT=HEAD shows the noise of a row.
//   - The row batch-idempotent of make bench-against counts links per CPU second of all three nodes.
//   - The import rows of make bench-against show the CPU time per link of all three nodes and the command together.
//     Each build imports with its own command. The row import-export has a quarter of FILL links.
//   - The visits rows of make bench-against count redirects per CPU second of all three nodes. Both builds serve them
//     at the same time, so these rows show smaller differences than the rates of the redirect rows can.
//   - In the near- rows of make bench-against, a relay puts the nodes up to 2 ms apart, and keys are due at a fixed rate.
//   - In make bench-large, each node has a memory budget of 2 GiB, and the state consists almost entirely of links.
//     During a task, one client follows 25 links and creates 25 per second, and the row shows that client's latencies.
//     While a node joins, other clients also create 5,000 links per second. All nodes share one machine, so the
//     joining node slows down the others too.
//   - The last step of make bench-large kills all nodes, deletes their data, and restores the backup into three
//     uninitialized nodes. As after a real loss, no client runs meanwhile. Both restores count until all lists answer.
//   - In make bench SUITE=aged, each node has a memory budget of 1 GiB. The rates for more nodes are estimates from the CPU
//     time per visit. They assume one core per node, and ignore the network and TLS; TestAged has the formula. Visits
//     that are spread evenly over the links gain least from more nodes, because few of these visits share a write.
//   - make bench SUITE=growth ONLY=fill counts the attempts per link as a key space fills up, in kgs and with random keys.
//   - make bench SUITE=growth ONLY=commands fails if a command needs over twice the CPU time per item with ten times the items.
//   - In batch-etcd, etcd only runs for a round's seconds, while kgs creates FILL links.
//   - In the slow- rows, strace delays each sync by 2 ms, as a cloud disk would.
//   - In mixed, all nodes together get 5,000 requests per second, 90 % of them redirects.
//   - At a fixed rate, latency counts from the time when a request is due. If all clients are busy as the round ends,
//     the last requests are "not sent". They are no errors, but many of them mean that the rate is too high.
//   - Idle nodes wake for raft's heartbeats, five to ten times per --heartbeat.
//   - In the latency-import- rows, the other figure comes from an import into another cluster on the same cores.
//     They measure like kgs bench --rate 500, which includes the delay of the generator's timer.
package bench
