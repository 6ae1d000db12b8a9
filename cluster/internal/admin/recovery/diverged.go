package recovery

import (
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
)

// Each log entry has a hash of the leader's state, and a node whose own hash differs stops. So a
// leader whose state goes wrong stops all intact nodes, and its entries stop them again at every
// start. They would also stop each node that joins later and applies the log.
//
// The commands in those entries are intact, and were acknowledged. So the recovery of such a node
// is a repair of its log: the node keeps its state and all entries, without their hashes.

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

// isOutvoted reports whether most voters have stopped because their states differ from the
// leader's, while this node went on. The entry of a later term shows that the cluster has got
// over that. A node that has diverged itself did not go on, even if it has heard of the others first.
func (s *Stopped) isOutvoted() bool {
	if s.damage != nil && s.damage.DivergedFrom != "" {
		return false
	}

	term, err := s.dir.Stable.GetUint64(raftlog.OutvotedKey)
	return err == nil && term > 0 && term >= s.last.Term
}
