package issuer

import (
	"crypto/rand"
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// If all nodes are rolled back to stale copies of their data, the cluster forgets its latest leases, and
// would issue the same keys again. To make that unlikely, a new leader jumps: it skips a random number of
// positions (key numbers).
//
// Every lease carries the leader's jump number, from which the state machine derives the distance
// (fsm/internal/core/jump). A key space jumps when a lease carries a different number than its previous lease
// did. A newly elected leader draws its number at random, so after a rollback the cluster is unlikely to jump
// to the same position again.

// DrawJump chooses the jump number that all leases of a term carry. After an ordinary election, it draws a
// new random number. That makes each key space skip some keys at its first lease in the term.
//
// Set handedOver if the previous leader asked this node to take over, in a transfer or a resignation. No
// log entry is lost in a handover, so the new leader reuses its predecessor's number (see jumpOfTerm). Then
// a key space jumps only if it has not seen that number yet.
//
// The first leader of a new cluster need not jump, because there are no earlier leases. DrawJump recognizes
// that case by the missing cluster id, so call DrawJump before the leader forms the cluster.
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

// jumpOfTerm returns the jump number that the leader of the given term used, so that its successor can reuse
// the number after a handover. It reads the number from the row of the default key space, and returns 0 if
// the row has no number for that term.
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
