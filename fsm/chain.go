package fsm

import (
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// DivergedError is ErrDiverged with the two hashes. They do not tell which of the two states is
// wrong. If several replicas report the same Hash, it is the leader's.
type DivergedError struct {
	Index      uint64 // of the log entry after which the states differ
	Hash       uint64 // of this replica's state
	Leader     string // id of the node that led at the time, which may be this one
	LeaderHash uint64
}

// Error returns both hashes, and advice that holds whichever state is wrong.
func (e *DivergedError) Error() string {
	return fmt.Sprintf("%v: at index %d its hash is %016x, that of the leader %s is %016x; "+
		"if no other node has stopped and the cluster still has a leader, run kgs cluster rejoin --data-dir DIR; "+
		"otherwise %s may be the damaged node, so let no node rejoin yet: kgs cluster recover --data-dir DIR shows what to do",
		ErrDiverged, e.Index, e.Hash, e.Leader, e.LeaderHash, e.Leader)
}

// Unwrap returns ErrDiverged.
func (e *DivergedError) Unwrap() error { return ErrDiverged }

// compareChains compares this replica's hash chain with the proposer's at the same index, if
// chainRing still has that index.
func (m *Machine) compareChains(entry *pb.Entry) error {
	chain, ok := m.chains.at(entry.CheckIndex)
	if !ok {
		return nil
	}
	m.compared.Add(1)
	if chain == entry.CheckChain {
		return nil
	}
	return &DivergedError{
		Index:      entry.CheckIndex,
		Hash:       chain,
		Leader:     entry.Node,
		LeaderHash: entry.CheckChain,
	}
}

// chainRing holds the hash chain after each of the latest entries.
type chainRing struct {
	slots [1024]struct{ index, chain uint64 }
	next  int
}

func (r *chainRing) add(index, chain uint64) {
	r.slots[r.next%len(r.slots)] = struct{ index, chain uint64 }{index, chain}
	r.next++
}

// at returns the chain after index. It searches backwards, because entries refer to recent indexes.
func (r *chainRing) at(index uint64) (uint64, bool) {
	if index == 0 {
		return 0, false
	}

	for i := range min(r.next, len(r.slots)) {
		slot := r.slots[(r.next-1-i)%len(r.slots)]
		if slot.index == index {
			return slot.chain, true
		}
		if slot.index < index {
			return 0, false
		}
	}

	return 0, false
}
