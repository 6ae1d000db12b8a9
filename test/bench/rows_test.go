package bench

import "slices"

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
	inTurns    bool // both sides take turns within a round, so the row shows the round with the median ratio
}

// rows are the rows of the table.
//
// The targets are what kgs reaches in a slow round on two cores of a 2 GHz Xeon. So a miss is a regression
// or a slower machine. docs/benchmarks.md says what limits the rows in which kgs is behind.
var rows = slices.Concat(
	keyRows,
	writeRows,
	servingRows,
	clusterRows,
	campaignRows(),
	[]row{
		cpuPerLink("create-idempotent-nats", "kgs/create/idempotent", "nats/create/idempotent"),
		cpuPerLink("create-idempotent-postgres", "kgs/create/idempotent", "postgres-3/create/idempotent"),
		cpuPerLink("batch-idempotent-postgres", "new/fill/idempotent", "postgres-3/fill/idempotent"),
		cpuPerLink("import-postgres", "new/import", "postgres-3/import"),
		cpuPerLink("import-export", "new/import/export", "postgres-3/import/export"),
		cpuPerLink("create-nats", "kgs/create/64", "nats/create/64"),
		cpuPerLink("create-postgres", "kgs/create/64", "postgres-3/create/64"),
		cpuPerLink("create-64", "kgs/create/64", "etcd/create/64"),
		cpuPerLink("batch-postgres", "new/fill", "postgres-3/fill"),
		cpuPerLink("batch-etcd", "new/fill", "etcd/batch"),
	},
	medianAndTail("redis", "one key at the leader", "kgs/latency", "redis/latency", 0),
	medianAndTail("nextval", "one key at the leader", "kgs/latency", "postgres/latency", 0),
	medianAndTail("follower", "one key through a follower", "kgs/latency/follower", "postgres/latency", 0),
	medianAndTail("bulk", "one key at the leader during a bulk load", "new/bulk", "postgres-3/bulk", 0),
	medianAndTail("bulk-follower", "one key through a follower during a bulk load", "new/bulk/follower", "postgres-3/bulk", 0),
	medianAndTail("import-keys", "one key during an import", "new/keys/own", "new/keys/other", importFactor),
	medianAndTail("import-redirect", "a redirect during an import", "new/redirect/own", "new/redirect/other", importFactor),
)

// cpuPerLink returns the companion of a row with a rate of links. On one machine, a rate depends on
// the CPU time of all servers. With a machine for each, it depends on the busiest.
func cpuPerLink(id, kgs, rival string) row {
	return row{
		id:     id + "-cpu",
		what:   "CPU of the busiest server per link",
		kgs:    kgs,
		rival:  rival,
		by:     busiestCPU,
		unit:   "µs",
		limit:  true,
		atMost: true,
	}
}
