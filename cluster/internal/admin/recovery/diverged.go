package recovery

import (
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
)

// This file recovers a node that stops because its state differs from the leader's.
//
// Each log entry has a hash of the leader's state, and a node whose own hash differs stops. So if the leader's
// state goes wrong, all intact nodes stop, and the same entries stop them again at every start. Those entries
// would also stop each node that joins later and applies the log.
//
// The commands in the entries are intact, and were acknowledged. So the recovery only repairs the log: the node
// keeps its state and all entries, but removes the hashes from the entries.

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

// isOutvoted reports whether this node's state is probably wrong: most voters stopped because their states
// differed from the leader's, while this node kept running.
//
// The result is false if the log has an entry of a later term, which shows that the cluster has worked since. It
// is also false if this node has diverged from the leader too, even if it heard of the other voters' stops first.
func (s *Stopped) isOutvoted() bool {
	if s.damage != nil && s.damage.DivergedFrom != "" {
		return false
	}

	term, err := s.dir.Stable.GetUint64(raftlog.OutvotedKey)
	return err == nil && term > 0 && term >= s.last.Term
}
