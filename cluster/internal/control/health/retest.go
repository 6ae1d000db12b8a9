package health

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
)

// A node is unhealthy from a failed write to its log until the next one succeeds. That is usually the leader's
// retry of the same entries. But nothing is retried if a snapshot has replaced those entries, or if the write
// was a compaction. In an idle cluster, the node would stay unhealthy although its disk works again.

// retestInterval is how often the leader looks for such nodes.
const retestInterval = 5 * time.Second

// RetestLogs appends a barrier whenever a member needs an entry to show that its log works. If that log still
// fails, raft keeps sending the barrier, so one is enough. RetestLogs runs on the leader until ctx ends.
func RetestLogs(ctx context.Context, poller *peers.Poller, r *raft.Raft, futures *await.Futures) {
	barrier := func() raft.Future { return r.Barrier(retestInterval) }

	for members := range poller.Watch(ctx, retestInterval) {
		last := r.LastIndex()
		if slices.ContainsFunc(members, func(m peers.Member) bool { return needsEntry(m, last) }) {
			_ = futures.AwaitUntil(ctx, barrier) // after an error, the next poll tries again
		}
	}
}

// needsEntry reports whether a member has the log up to last, and a fault that may be a failed write. The status
// does not tell that from a wrong clock, which therefore costs an empty entry in each interval.
func needsEntry(m peers.Member, last uint64) bool {
	status := m.Status
	return status.GetFault() != "" && status.DiskFull == "" && !status.Stopping && status.LastLog >= last
}
