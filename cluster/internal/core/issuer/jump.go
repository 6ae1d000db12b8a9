package issuer

import (
	"crypto/rand"
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Every lease carries the leader's random number, and a key space that sees a new one jumps
// ahead (see package fsm). The number is only in memory, so a node that starts from a copy of
// its disk draws another one.

// DrawJump chooses the random number that the leases of a term carry. It makes each key space skip
// some positions, so that a cluster that was started from a copy of its disks is unlikely to issue
// the same keys again.
//
// Call it before the leader forms a new cluster, whose first term need not jump: there is no
// earlier history. After a transfer or a resignation (handedOver), the leader continues with the
// number of its predecessor, so only key spaces that the predecessor did not use still jump.
func (is *Issuer) DrawJump(term uint64, handedOver bool) {
	is.jump.Store(is.nextJump(term, handedOver))
}

// nextJump returns the random number for the leases of a term, or 0 for no jump. The state machine
// derives the distance of the jump from it.
func (is *Issuer) nextJump(term uint64, handedOver bool) uint64 {
	// A new cluster has no earlier history whose keys it could issue again.
	isNewCluster := is.cfg.Machine.ClusterID() == ""
	if isNewCluster || is.cfg.NoJumps {
		return 0
	}

	if handedOver {
		if jump := is.jumpOfTerm(term - 1); jump != 0 {
			return jump
		}
	}

	var random [8]byte
	rand.Read(random[:])
	return max(binary.BigEndian.Uint64(random[:]), 1)
}

// jumpOfTerm returns the number that the leader of a term has used, or 0 if the default key space
// does not show it. After a planned handover no history is lost, so the next leader reuses that
// number to avoid skipping keys.
func (is *Issuer) jumpOfTerm(term uint64) uint64 {
	row, err := is.cfg.Machine.Keyspace(fsm.DefaultKeyspace)
	if err != nil || row.JumpTerm != term {
		return 0
	}
	return row.Jump
}

// Jumps reports whether a new leader's leases skip positions: the setting allows it, and all nodes
// support it.
func (is *Issuer) Jumps() bool {
	return !is.cfg.NoJumps && is.cfg.Machine.Version() >= cmdset.Jumps
}

// Jump returns the random number of this term for Lease.Jump, or 0 if leases do not jump. All
// leases of the term carry it. A key space only jumps when the number differs from its last one.
func (is *Issuer) Jump() uint64 {
	if !is.Jumps() {
		return 0
	}
	return is.jump.Load()
}
