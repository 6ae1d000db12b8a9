package health

import (
	"context"
	"math/bits"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
)

// This file lets a node show that its log works again. After a failed write to its log, a node is unhealthy until a
// later write succeeds. Usually that happens soon, because the leader sends the same entries again. But the leader
// has nothing to resend if the node has since received a snapshot that covers those entries, or if the failed write
// only deleted old entries (a compaction). In an idle cluster, the node would then stay unhealthy although its disk
// works. So the leader appends an entry just to give the node something to write.

// retestInterval is how often the leader looks for such nodes.
const retestInterval = 5 * time.Second

// RetestLogs appends a barrier whenever a member needs an entry to show that its log works. If that log still
// fails, raft keeps sending the barrier, so one is enough. RetestLogs runs on the leader until ctx ends.
func RetestLogs(ctx context.Context, poller *peers.Poller, r *raft.Raft, futures *await.Futures) {
	barrier := func() raft.Future { return r.Barrier(retestInterval) }
	waiting := waitingPolls{}

	for members := range poller.Watch(ctx, retestInterval) {
		if waiting.isRetestDue(members, r.LastIndex()) {
			_ = futures.AwaitUntil(ctx, barrier) // after an error, the next poll tries again
		}
	}
}

// waitingPolls counts, for each faulty member, the polls at which that member needed an entry.
type waitingPolls map[raft.ServerID]uint

// isRetestDue reports whether the leader should append a barrier (an empty log entry). By storing the barrier, a
// member whose log write failed shows that its log works again. Call isRetestDue once after each poll of the
// members, and pass the leader's last log index.
//
// A lasting fault must not fill an idle log with barriers. That would slow down linearizable reads, which search
// the log backwards for the last command. So isRetestDue backs off: it counts the polls at which a member needed a
// barrier, and returns true at the 1st, 2nd, 4th, 8th and so on.
func (w *waitingPolls) isRetestDue(members []peers.Member, last uint64) bool {
	next := waitingPolls{}
	isDue := false
	for _, m := range members {
		if m.Status.GetFault() == "" {
			continue
		}

		next[m.ID] = (*w)[m.ID]
		if needsEntry(m, last) {
			next[m.ID]++
			isDue = isDue || bits.OnesCount(next[m.ID]) == 1
		}
	}

	*w = next
	return isDue
}

// needsEntry reports whether a member has the log up to the given index, and a fault that may be a failed write. The
// status does not tell that from another fault, such as a wrong clock.
func needsEntry(m peers.Member, last uint64) bool {
	status := m.Status
	return status.GetFault() != "" && status.DiskFull == "" && !status.Stopping && status.LastLog >= last
}
