// Package bench compares kgs with its alternatives, and with the limits of its components.
//
//	make bench          the table; ROUNDS, SECONDS, LINKS and FILL change its duration
//	make bench-growth   curves over links, nodes, clients, aliases and used keys
//	make bench-aged     redirects, reports and the tasks of admins on a large cluster with a year of visits
//	make bench-large    joins, a failover, a backup and its restore with 50 million links
//	make bench-against  compares this tree with the build of another commit; make bench-check is the same
//	make bench-overload one, three and ten times the capacity of each kind of request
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
// order. The results are the medians of the ratios of all rounds, because noise on the machine affects both
// sides of a ratio. A target within the range of the rounds is "undecided". CPU is the time that all servers together
// need per key, link or redirect. A round in which the rival fails a request does not count for its row,
// which has no result unless most rounds count.
//
// docs/benchmarks.md has the method of the main rows. Of the others:
//   - In make bench-against, both builds have a cluster during a round, and take eight turns of SECONDS each.
//     Batches and imports divide FILL links (two million) among twenty turns. They finish their compactions after each,
//     so only make bench shows a backlog. Redirects take one long turn, so a change of the host's speed can affect
//     one build alone, and a small difference needs many rounds. COMMIT=HEAD shows the noise of a row.
//   - The rows batch-idempotent and import of make bench-against count links per CPU second of all three nodes.
//     Each build imports with its own command, whose CPU time does not count.
//   - The visits rows of make bench-against count redirects per CPU second of all three nodes. Both builds serve them
//     at the same time, so these rows show smaller differences than the rates of the redirect rows can.
//   - In the near- rows of make bench-against, a relay puts the nodes up to 2 ms apart, and keys are due at a fixed rate.
//   - In batch-etcd, etcd only runs for a round's seconds, while kgs creates FILL links.
//   - In the slow- rows, strace delays each sync by 2 ms, as a cloud disk would.
//   - In mixed, all nodes together get 5,000 requests per second, 90 % of them redirects.
//   - At a fixed rate, latency counts from the time when a request is due. If all clients are busy as the round ends,
//     the last requests are "not sent". They are no errors, but many of them mean that the rate is too high.
//   - Idle nodes wake for raft's heartbeats, five to ten times per --heartbeat.
//   - In the latency-import- rows, the other figure comes from an import into another cluster on the same cores.
//     They measure like kgs bench --rate 500, which includes the delay of the generator's timer.
package bench
