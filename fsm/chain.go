package fsm

import (
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// compareChains compares this replica's hash chain with the proposer's at the same index, if
// chainRing still has that index. It cannot tell which of the two replicas is wrong.
func (m *Machine) compareChains(entry *pb.Entry) error {
	chain, ok := m.chains.at(entry.CheckIndex)
	if !ok {
		return nil
	}
	m.compared.Add(1)
	if chain == entry.CheckChain {
		return nil
	}
	return fmt.Errorf("%w: at index %d its hash is %016x, that of the leader %s is %016x; if other nodes stop with the same hash as this one, the leader is damaged, otherwise this node is: run kgs cluster rejoin --data-dir DIR on the damaged node",
		ErrDiverged, entry.CheckIndex, chain, entry.Node, entry.CheckChain)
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
