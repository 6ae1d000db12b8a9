package recovery

import (
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
)

// This file recovers a node that stops because its state differs from the leader's.
//
// A leader writes a hash of its state into its log entries, and a node whose own hash differs stops. So if the
// leader's state is the corrupt one, all intact nodes stop, and the same entries stop them again at every start.
// These entries would also stop each node that joins later and applies the log.
//
// Only the hashes are wrong: the commands in the entries are intact, and were acknowledged. So the recovery keeps
// the node's state and all entries, and only removes the hashes from the entries.

// findDivergence returns the error with which the node would stop at one of the entries that it
// has not applied yet, or nil. It changes nothing.
func (s *Stopped) findDivergence() *fsm.DivergedError {
	_, err := s.dir.Machine.KeyspacesAfter(s.unapplied())
	diverged, _ := errors.AsType[*fsm.DivergedError](err)
	return diverged
}

// planWithoutHashes adds a divergence to the damage, and to the plan that repairs it.
func (d *damaged) planWithoutHashes(diverged *fsm.DivergedError) error {
	d.DivergedFrom = diverged.Leader
	d.Problem = fmt.Sprintf("at index %d, this node's state has the hash %016x, and that of the leader %s had %016x",
		diverged.Index, diverged.Hash, diverged.Leader, diverged.LeaderHash)
	return d.plan.DropChecks()
}

// isOutvoted reports whether this node's state is probably corrupt, because most voters had a different state. Such
// a node was normally the leader.
//
// A voter whose state differs from the leader's tells all other nodes, and stops. If the leader's state is the
// corrupt one, most voters do so. Any node that hears from most voters records the event in its stable store, and
// isOutvoted reads that record.
//
// isOutvoted ignores the record in two cases:
//
//   - The log has an entry of a later term, which shows that the cluster has worked since.
//   - This node's own state differs from the leader's. The node is then one of the voters that stopped, and may have
//     heard from the others just before it stopped.
func (s *Stopped) isOutvoted() bool {
	if s.damage != nil && s.damage.DivergedFrom != "" {
		return false
	}

	term, err := s.dir.Stable.GetUint64(raftlog.OutvotedKey)
	return err == nil && term > 0 && term >= s.last.Term
}
