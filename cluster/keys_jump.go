package cluster

import (
	"crypto/rand"
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Every lease carries the leader's random number, and a key space that sees a new one jumps ahead (fsm/jumps.go).
// The number is only in memory, so a node that starts from a copy of its disk draws another one.

// drawJump returns the number for the leases of a term. forms says that this node is about to form the cluster,
// which then has no past that another history could share. After a planned transfer the leader continues with the
// number of its predecessor, so only key spaces that the predecessor did not use still jump.
func (n *Node) drawJump(term uint64, forms bool) uint64 {
	handedOver := n.transport.HandedOver()
	if forms || n.cfg.NoJumps {
		return 0
	}
	if row, err := n.machine.Keyspace(fsm.DefaultKeyspace); handedOver && err == nil && row.JumpTerm == term-1 && row.Jump != 0 {
		return row.Jump
	}
	var random [8]byte
	rand.Read(random[:])
	return max(binary.BigEndian.Uint64(random[:]), 1)
}

// jumps reports whether leases jump.
func (n *Node) jumps() bool { return !n.cfg.NoJumps && n.machine.Version() >= 7 }

// jump returns the value for Lease.Jump.
func (n *Node) jump() uint64 {
	if !n.jumps() {
		return 0
	}
	return n.keys.jump.Load()
}

// addJump replaces a front end's lease by a copy with the leader's number, and without the token.
func (p *prepared) addJump(i int, jump uint64) {
	from, given := p.given[i], p.given[i].GetLease()
	op := &pb.Lease{Keyspace: given.Keyspace, Count: given.Count, Direct: given.Direct, Owner: given.Owner, Jump: jump}
	p.replace(i, &pb.Command{Request: from.Request, Idempotency: from.Idempotency, Op: &pb.Command_Lease{Lease: op}})
}

// FloorCosts estimates what Recover burns with these floors. It returns nil if Recover burns nothing.
func (s *Stopped) FloorCosts(floors Floors) []FloorCost {
	if !s.burns(floors) {
		return nil
	}
	return floors.Costs(s.spaces)
}
