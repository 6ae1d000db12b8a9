package recovery

import (
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
)

// This file recovers a node that stops because its state differs from the leader's.
//
// A leader writes a hash of its state into its log entries. A node that applies such an entry compares the hash
// with that of its own state, and stops if they differ. So if the leader's state is corrupt, all intact nodes stop.
// They stop again at every restart, because the entries are still in the log. So would each node that joins later
// and applies the log.
//
// In that case only the hashes are wrong: the commands in the entries are intact, and were acknowledged. So the
// recovery keeps the node's state and all entries, and only removes the hashes from the entries.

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

// isOutvoted reports whether this node's state is probably corrupt, because most voters had a different state.
//
// That normally happens to a leader. If its state is corrupt, each other voter notices that its own state differs,
// announces that to all nodes, and stops. A node that receives this announcement from most voters writes a record
// to its stable store. isOutvoted reads that record, but ignores it in two cases:
//
//   - The log has an entry of a later term than the record, so the cluster has worked since.
//   - This node is itself one of the voters that stopped because they differ from the leader. Such a voter can have
//     the record too, if the others' announcements arrived just before it stopped.
func (s *Stopped) isOutvoted() bool {
	if s.damage != nil && s.damage.DivergedFrom != "" {
		return false
	}

	term, err := s.dir.Stable.GetUint64(raftlog.OutvotedKey)
	return err == nil && term > 0 && term >= s.last.Term
}
