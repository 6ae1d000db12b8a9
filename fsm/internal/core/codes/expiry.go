package codes

import (
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// UpdateTake changes when the codes of a take expire. If they have expired, they become valid
// again.
//
// It refuses a revoked take, because a success would suggest that its codes are valid until the
// new time.
func (t *Table) UpdateTake(op *pb.UpdateTake) *pb.Result {
	lengths, refused := t.keys.CodeLengths(op.Keyspace)
	if refused != nil {
		return refused
	}

	space := lengths[0].ID
	take := t.ledger.take(space, op.Take)
	if take == nil {
		return refusal.New(pb.Code_TAKE_NOT_FOUND, "%d", op.Take)
	}
	if take.RevokedAt != 0 {
		return &pb.Result{Code: pb.Code_CODE_REVOKED}
	}

	expiresAt := op.ExpiresAt
	if op.Ttl != 0 {
		expiresAt = t.now() + op.Ttl
	}
	expires := op.Ttl != 0 || op.ExpiresAt != 0
	if expires && expiresAt <= t.tx.State.Clock {
		return &pb.Result{Code: pb.Code_LINK_TIMES}
	}

	// A restore keeps the later change, so the time must rise even if the leader's clock is behind.
	t.ledger.setExpiry(space, take, expiresAt, max(t.now(), take.UpdatedAt+1))
	return &pb.Result{Count: take.Counts.GetIssued(), ExpiresAt: expiresAt}
}

// setExpiry changes the expiry of a take. It returns false, and changes nothing, unless
// updatedAt is later than the take's last change.
func (l *ledger) setExpiry(space uint32, take *pb.Take, expiresAt, updatedAt int64) bool {
	if updatedAt <= take.UpdatedAt {
		return false
	}

	row := counted[pb.Take](l, takeID(space, take.Id), true)
	row.ExpiresAt = expiresAt
	row.UpdatedAt = updatedAt
	return true
}
