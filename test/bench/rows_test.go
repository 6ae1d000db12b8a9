package bench

import (
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client/load"
)

// row compares a cell of kgs with another cell or with a fixed figure.
type row struct {
	id, what   string
	kgs, rival string // names of cells; without a rival, the target is a figure
	by         metric
	unit       string // unit of the metric
	target     float64
	atMost     bool // the target is a maximum, not a minimum
	limit      bool // there is no target: the row is for comparison
	absolute   bool // the target is a figure, although there is a rival
	percentile int  // if not 0, only this percentile of all measurements counts
}

// cells are all measurements in the order of a round. Cells that are compared are next to each other.
// The first part of a name is the server; see bench.processes.
var cells = []cell{
	{"kgs/idle", "no requests", idleCPU},
	{"kgs/create/idle", "POST /v1/links to a follower, every 50 ms", createAfterPause},
	{"echo/keys/64", "bare echo, constant answer, 64 clients", onEcho(64, takeKeysOp)},
	{"kgs/keys/64", "POST /v1/keys to the leader, 64 clients", onKgs(64, (*bench).leader, takeKeys(1, false))},
	{"kgs/keys/follower/64", "POST /v1/keys to a follower, 64 clients", onKgs(64, (*bench).follower, takeKeys(1, false))},
	{"kgs-tls/keys/64", "POST /v1/keys with TLS and a token, 64 clients", onKgs(64, (*bench).secureLeader, takeKeys(1, false))},
	{"postgres/nextval/64", "one Postgres server, nextval, 64 clients", onPostgres(onePostgres, 64, pgWorker.nextval)},
	{"postgres/keys/64", "one Postgres server, DELETE ... SKIP LOCKED and INSERT, 64 clients", onPostgres(onePostgres, 64, pgWorker.moveKey)},
	{"redis/keys/64", "one Redis server, LPOP, appendfsync always, 64 clients", popRedis(64, 1, 300e3)},
	{"kgs/keys/10000", "POST /v1/keys, 10,000 as text, 4 clients", onKgs(4, (*bench).leader, takeKeys(10_000, true))},
	{"kgs/keys/1000", "POST /v1/keys, 1,000 as text, 16 clients", onKgs(16, (*bench).leader, takeKeys(1000, true))},
	{"redis/keys/1000", "one Redis server, LPOP unused 1000, appendfsync always, 16 clients", popRedis(16, 1000, 6e6)},
	{"kgs/keys/pool", "Pool.Take of the Go client, 16 clients", takeFromPools},
	{"buffer", "the leader's buffer, one core", popBuffer},
	{"kgs/create/256", "POST /v1/links, 256 clients", onKgs(256, (*bench).leader, createLinks)},
	{"etcd/create/256", "etcd, create if absent, 256 clients", createEtcd(plainEtcd, 256, 1)},
	{"kgs/keys/idempotent", "POST /v1/keys with an Idempotency-Key, 64 clients", onKgs(64, (*bench).idempotentLeader, takeKeys(1, false))},
	{"kgs-tls/create/64", "POST /v1/links with TLS and a token, 64 clients", onKgs(64, (*bench).secureLeader, createLinks)},
	{"postgres-3/redeem/64", "Postgres with two standbys, UPDATE ... WHERE NOT redeemed, 64 clients", redeemPostgres},
	{"kgs/redeem/64", "POST /v1/codes/redeem, 64 clients", redeemKgs},
	{"kgs/create/64", "POST /v1/links, 64 clients", onKgs(64, (*bench).leader, createLinks)},
	{"etcd/create/64", "etcd, create if absent, 64 clients", createEtcd(plainEtcd, 64, 1)},
	{"postgres-3/create/64", "Postgres with two standbys, INSERT ... ON CONFLICT DO NOTHING, 64 clients", onPostgres(threePostgres, 64, pgWorker.create)},
	{"nats/create/64", "NATS JetStream, three replicas, sync always, 64 clients", createNATS},
	{"raft/apply/64", "bare raft.Apply, 64 at once", applyRaft(64)},
	{"kgs/batch", "POST /v1/links/batch, 1,000 links, 8 clients", onKgs(8, (*bench).leader, createBatches)},
	{"postgres-3/batch", "Postgres with two standbys, INSERT of 1,000 rows, 8 clients", onPostgres(threePostgres, 8, pgWorker.createBatch)},
	{"etcd/batch", "etcd, 128 links per transaction, 64 clients", createEtcd(plainEtcd, 64, etcdBatch)},
	{"new/batch", "150,000 links in batches of 1,000 on a new cluster, 8 clients", costOfLinks("")},
	{"reference/batch", "kgs " + reference, costOfLinks(reference)},
	{"kgs/create/1", "POST /v1/links, one client", onKgs(1, (*bench).leader, createLinks)},
	{"etcd/create/1", "etcd, create if absent, one client", createEtcd(plainEtcd, 1, 1)},
	{"raft/apply/1", "bare raft.Apply, one at a time", applyRaft(1)},
	{"disk", "fdatasync of a 4 KiB page, one writer", syncDisk},
	{"kgs-2ms/create/1", "POST /v1/links, 2 ms syncs, one client", needsStrace(onKgs(1, (*bench).slowLeader, createLinks))},
	{"etcd-2ms/create/1", "etcd, 2 ms syncs, one client", needsStrace(createEtcd(slowEtcd, 1, 1))},
	{"kgs-2ms/create/64", "POST /v1/links, 2 ms syncs, 64 clients", needsStrace(onKgs(64, (*bench).slowLeader, createLinks))},
	{"etcd-2ms/create/64", "etcd, 2 ms syncs, 64 clients", needsStrace(createEtcd(slowEtcd, 64, 1))},
	{"kgs-2ms/create/256", "POST /v1/links, 2 ms syncs, 256 clients", needsStrace(onKgs(256, (*bench).slowLeader, createLinks))},
	{"etcd-2ms/create/256", "etcd, 2 ms syncs, 256 clients", needsStrace(createEtcd(slowEtcd, 256, 1))},
	{"kgs/redirect/64", "GET /KEY, Zipf, 64 clients", readKgs(load.DefaultSkew, keepAlive)},
	{"echo/redirect/64", "bare echo, constant redirect, 64 clients", readEcho(load.DefaultSkew, keepAlive)},
	{"echo/redirect/uniform", "bare echo, constant redirect, 64 clients", readEcho(uniform, keepAlive)},
	{"kgs/redirect/uniform", "GET /KEY, uniform, 64 clients", readKgs(uniform, keepAlive)},
	{"kgs/redirect/limited", "GET /KEY with a visit limit, 64 clients", readLimited},
	{"kgs/redirect/connect", "GET /KEY, a connection per request, 64 clients", readKgs(load.DefaultSkew, reconnect)},
	{"echo/redirect/connect", "bare echo, a connection per request, 64 clients", readEcho(load.DefaultSkew, reconnect)},
	{"kgs/mixed", "5,000 requests/s to all nodes: 90 % redirects, 5 % links, 5 % keys", mixed},
	{"kgs/import", "kgs links import of 20,000 URLs", importCLI},
	{"kgs/elections", "elections during all of the above", countElections},
	{"kgs/kill", "kill -9 of the leader, until the first success through another node", failLeader(syscall.SIGKILL)},
	{"kgs/freeze", "SIGSTOP of the leader, until the first success through another node", failLeader(syscall.SIGSTOP)},
	{"trio/kgs/far", "200 requests/s at random times", onTrio(kgsTrio, 40*time.Millisecond, farRequests)},
	{"trio/etcd/far", "etcd", onTrio(etcdTrio, 40*time.Millisecond, farRequests)},
	{"trio/kgs/kill/10", "POST /v1/links through a follower", onTrio(kgsTrio, 10*time.Millisecond, killedLeader)},
	{"trio/etcd/kill/10", "etcd", onTrio(etcdTrio, 10*time.Millisecond, killedLeader)},
	{"trio/kgs/kill/40", "POST /v1/links through a follower", onTrio(kgsTrio, 40*time.Millisecond, killedLeader)},
	{"trio/etcd/kill/40", "etcd", onTrio(etcdTrio, 40*time.Millisecond, killedLeader)},
	{"trio/kgs/kill/150", "POST /v1/links through a follower", onTrio(kgsTrio, 150*time.Millisecond, killedLeader)},
	{"trio/etcd/kill/150", "etcd", onTrio(etcdTrio, 150*time.Millisecond, killedLeader)},
	{"trio/kgs/sick", "POST /v1/links through a follower", needsStrace(onTrio(kgsTrio, 0, sickLeader))},
	{"trio/etcd/sick", "etcd", needsStrace(onTrio(etcdTrio, 0, sickLeader))},
	{"trio/kgs/silent", "POST /v1/links through a follower", onTrio(kgsTrio, 0, silentLeader)},
	{"trio/etcd/silent", "etcd", onTrio(etcdTrio, 0, silentLeader)},
}

var takeKeysOp = takeKeys(1, false)(nil)

// rows are the rows of the table.
var rows = []row{
	{id: "keys-leader", what: "one key per request, at the leader", kgs: "kgs/keys/64", rival: "echo/keys/64", by: rate, unit: "requests/s", target: 0.9},
	{id: "keys-follower", what: "one key per request, through a follower", kgs: "kgs/keys/follower/64", rival: "echo/keys/64", by: rate, unit: "requests/s", target: 0.6},
	{id: "keys-postgres", what: "one key per request", kgs: "kgs/keys/64", rival: "postgres/keys/64", by: rate, unit: "keys/s", target: 8},
	{id: "keys-nextval", what: "one key per request", kgs: "kgs/keys/64", rival: "postgres/nextval/64", by: rate, unit: "keys/s", limit: true},
	{id: "keys-redis", what: "one key per request", kgs: "kgs/keys/64", rival: "redis/keys/64", by: rate, unit: "keys/s", limit: true},
	{id: "keys-tls", what: "one key per request, with TLS and tokens", kgs: "kgs-tls/keys/64", rival: "kgs/keys/64", by: rate, unit: "keys/s", limit: true},
	{id: "keys-idempotent", what: "one key per request, with an Idempotency-Key", kgs: "kgs/keys/idempotent", rival: "kgs/create/64", by: rate, unit: "requests/s", target: 1},
	{id: "keys-10000", what: "keys in batches of 10,000, as text", kgs: "kgs/keys/10000", by: items, unit: "keys/s", target: 1e6},
	{id: "keys-1000", what: "keys in batches of 1,000", kgs: "kgs/keys/1000", rival: "redis/keys/1000", by: items, unit: "keys/s", limit: true},
	{id: "keys-pool", what: "keys through the Go client's Pool", kgs: "kgs/keys/pool", rival: "redis/keys/1000", by: items, unit: "keys/s", target: 1.5},
	{id: "buffer", what: "a key from the buffer, in the process", kgs: "buffer", by: value, unit: "million/s", target: 10},
	{id: "create-256", what: "link creation, 256 clients", kgs: "kgs/create/256", rival: "etcd/create/256", by: rate, unit: "links/s", target: 3},
	{id: "create-256-p99", what: "p99 of link creation, 256 clients", kgs: "kgs/create/256", rival: "etcd/create/256", by: p99, unit: "ms", target: 0.2, atMost: true},
	{id: "create-64", what: "link creation, 64 clients", kgs: "kgs/create/64", rival: "etcd/create/64", by: rate, unit: "links/s", target: 3},
	{id: "create-postgres", what: "link creation, 64 clients", kgs: "kgs/create/64", rival: "postgres-3/create/64", by: rate, unit: "links/s", limit: true},
	{id: "create-nats", what: "link creation, 64 clients", kgs: "kgs/create/64", rival: "nats/create/64", by: rate, unit: "links/s", target: 1},
	{id: "create-tls", what: "link creation with TLS and tokens", kgs: "kgs-tls/create/64", rival: "kgs/create/64", by: rate, unit: "links/s", limit: true},
	{id: "create-raft", what: "link creation, 64 clients", kgs: "kgs/create/64", rival: "raft/apply/64", by: rate, unit: "links/s", limit: true},
	{id: "redeem", what: "redemptions, 64 clients", kgs: "kgs/redeem/64", rival: "kgs/create/64", by: rate, unit: "codes/s", target: 0.8},
	{id: "redeem-postgres", what: "redemptions, 64 clients", kgs: "kgs/redeem/64", rival: "postgres-3/redeem/64", by: rate, unit: "codes/s", target: 1},
	{id: "batch-cpu", what: "CPU per link in batches", kgs: "new/batch", rival: "reference/batch", by: serverCPU, unit: "µs", target: 0.6, atMost: true},
	{id: "batch-postgres", what: "links in batches of 1,000", kgs: "kgs/batch", rival: "postgres-3/batch", by: items, unit: "links/s", target: 1},
	{id: "batch-etcd", what: "links in batches of 1,000", kgs: "kgs/batch", rival: "etcd/batch", by: items, unit: "links/s", limit: true},
	{id: "create-1", what: "p50 of link creation, one client", kgs: "kgs/create/1", rival: "etcd/create/1", by: p50, unit: "ms", target: 1, atMost: true},
	{id: "create-1-raft", what: "p50 of link creation, one client", kgs: "kgs/create/1", rival: "raft/apply/1", by: p50, unit: "ms", limit: true, atMost: true},
	{id: "create-1-disk", what: "p50 of link creation, one client", kgs: "kgs/create/1", rival: "disk", by: p50, unit: "ms", limit: true, atMost: true},
	{id: "slow-1", what: "p50 of link creation with 2 ms syncs, one client", kgs: "kgs-2ms/create/1", rival: "etcd-2ms/create/1", by: p50, unit: "ms", target: 1, atMost: true},
	{id: "slow-64", what: "link creation with 2 ms syncs, 64 clients", kgs: "kgs-2ms/create/64", rival: "etcd-2ms/create/64", by: rate, unit: "links/s", target: 2.5},
	{id: "slow-256", what: "link creation with 2 ms syncs, 256 clients", kgs: "kgs-2ms/create/256", rival: "etcd-2ms/create/256", by: rate, unit: "links/s", target: 3},
	{id: "redirect", what: "redirects, Zipf", kgs: "kgs/redirect/64", rival: "echo/redirect/64", by: rate, unit: "requests/s", target: 0.85},
	{id: "redirect-uniform", what: "redirects, uniform", kgs: "kgs/redirect/uniform", rival: "echo/redirect/uniform", by: rate, unit: "requests/s", target: 0.6},
	{id: "redirect-limited", what: "redirects with a visit limit", kgs: "kgs/redirect/limited", rival: "kgs/redirect/64", by: rate, unit: "requests/s", limit: true},
	{id: "redirect-connect", what: "redirects on new connections", kgs: "kgs/redirect/connect", rival: "echo/redirect/connect", by: rate, unit: "requests/s", limit: true},
	{id: "mixed", what: "p99 of mixed load at a fixed rate", kgs: "kgs/mixed", by: p99, unit: "ms", limit: true, atMost: true},
	{id: "idle-leader", what: "CPU of an idle leader", kgs: "kgs/idle", by: value, unit: "% of a core", target: 1, atMost: true},
	{id: "idle-follower", what: "CPU of an idle follower", kgs: "kgs/idle", by: followerCPU, unit: "% of a core", target: 0.5, atMost: true},
	{id: "idle-create", what: "creation through a follower of an idle cluster", kgs: "kgs/create/idle", by: value, unit: "ms", limit: true, atMost: true},
	{id: "import", what: "import of 20,000 real URLs with the CLI", kgs: "kgs/import", by: value, unit: "s", target: 1, atMost: true},
	{id: "kill", what: "kill -9 of the leader to first success", kgs: "kgs/kill", by: value, unit: "ms", target: 60, atMost: true},
	{id: "freeze", what: "frozen leader to first success", kgs: "kgs/freeze", by: value, unit: "ms", target: 2000, atMost: true},
	{id: "silent", what: "silent leader to first success, median", kgs: "trio/kgs/silent", rival: "trio/etcd/silent", by: value, unit: "s", target: 1.1, atMost: true, absolute: true, percentile: 50},
	{id: "silent-etcd", what: "silent leader to first success, median", kgs: "trio/kgs/silent", rival: "trio/etcd/silent", by: value, unit: "s", target: 1, atMost: true, percentile: 50},
	{id: "silent-p95", what: "silent leader to first success, 19 of 20", kgs: "trio/kgs/silent", rival: "trio/etcd/silent", by: value, unit: "s", target: 1.5, atMost: true, absolute: true, percentile: 95},
	{id: "sick-disk", what: "leader with 2 s syncs to healthy writes", kgs: "trio/kgs/sick", rival: "trio/etcd/sick", by: value, unit: "s", target: 5, atMost: true, absolute: true},
	{id: "far-kill-10", what: "kill -9 of the leader to first success, 10 ms round trips", kgs: "trio/kgs/kill/10", rival: "trio/etcd/kill/10", by: value, unit: "round trips", target: 8, atMost: true, absolute: true},
	{id: "far-kill-40", what: "kill -9 of the leader to first success, 40 ms round trips", kgs: "trio/kgs/kill/40", rival: "trio/etcd/kill/40", by: value, unit: "round trips", target: 8, atMost: true, absolute: true},
	{id: "far-kill-150", what: "kill -9 of the leader to first success, 150 ms round trips", kgs: "trio/kgs/kill/150", rival: "trio/etcd/kill/150", by: value, unit: "round trips", target: 8, atMost: true, absolute: true},
	{id: "far-write-leader", what: "p50 of writes at the leader, 40 ms round trips", kgs: "trio/kgs/far", rival: "trio/etcd/far", by: leaderWrite, unit: "round trips", target: 1.15, atMost: true, absolute: true},
	{id: "far-write-p99", what: "p99 of writes at the leader, 40 ms round trips", kgs: "trio/kgs/far", rival: "trio/etcd/far", by: leaderWrite.tail(), unit: "round trips", limit: true, atMost: true},
	{id: "far-write-follower", what: "p50 of writes through a follower, 40 ms round trips", kgs: "trio/kgs/far", rival: "trio/etcd/far", by: followerWrite, unit: "round trips", target: 2.25, atMost: true, absolute: true},
	{id: "far-read-leader", what: "p50 of linearizable reads at the leader, 40 ms round trips", kgs: "trio/kgs/far", rival: "trio/etcd/far", by: leaderRead, unit: "round trips", target: 1.25, atMost: true, absolute: true},
	{id: "far-read-follower", what: "p50 of linearizable reads at a follower, 40 ms round trips", kgs: "trio/kgs/far", rival: "trio/etcd/far", by: followerRead, unit: "round trips", target: 2.4, atMost: true, absolute: true},
	{id: "elections", what: "elections caused by full load", kgs: "kgs/elections", by: value, unit: "elections", target: 0, atMost: true},
}
