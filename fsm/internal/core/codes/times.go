package codes

import (
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A batch is the voucher codes that one request issued.

// UpdateTake changes when the codes of a batch start or expire. A later expiry makes expired codes valid
// again, and a start in the future pauses the batch.
//
// UpdateTake refuses a revoked batch, because a success would suggest that the codes are valid again.
func (t *Table) UpdateTake(op *pb.UpdateTake) *pb.Result {
	tiers, refused := t.keys.CodeTiers(op.Keyspace)
	if refused != nil {
		return refused
	}

	// The id of its first tier identifies the whole key space.
	space := tiers[0].ID
	batch := t.ledger.batch(space, op.Take)
	if batch == nil {
		return refusal.New(pb.Code_TAKE_NOT_FOUND, "%d", op.Take)
	}
	if batch.RevokedAt != 0 {
		return &pb.Result{Code: pb.Code_CODE_REVOKED}
	}

	notBefore := batch.NotBefore
	schema.Patch(&notBefore, op.NotBefore)
	expiresAt, ttl := op.ExpiresAt, op.Ttl
	if op.KeepExpiry {
		expiresAt, ttl = batch.ExpiresAt, 0
	}
	expiresAt, refused = t.expiry(notBefore, expiresAt, ttl)
	if refused != nil {
		return refused
	}

	// A restore keeps the later change, so the time must rise even if the leader's clock is behind.
	if op.NotBefore != nil {
		t.ledger.setStart(space, batch, notBefore, max(t.now(), batch.StartUpdatedAt+1))
	}
	if !op.KeepExpiry {
		t.ledger.setExpiry(space, batch, expiresAt, max(t.now(), batch.UpdatedAt+1))
	}
	return &pb.Result{Count: batch.Counts.GetIssued(), NotBefore: notBefore, ExpiresAt: expiresAt}
}

// expiry returns the time at which a batch of codes expires, or 0 for never. That time is ttl milliseconds from
// now if ttl is set, and otherwise expiresAt.
//
// expiry returns a refusal if the codes would never be valid, because that time has passed or is not later than
// their start, notBefore. The refusal has the error code LINK_TIMES, which is used for both links and voucher
// codes.
func (t *Table) expiry(notBefore, expiresAt, ttl int64) (int64, *pb.Result) {
	if expiresAt == 0 && ttl == 0 {
		return 0, nil
	}

	if ttl != 0 {
		expiresAt = t.now() + ttl
	}
	// Codes expire by the replicated clock. That clock can be later than t.now(), the time of this entry: if
	// a leader's clock ran ahead, the replicated clock stays ahead until an admin turns it back.
	if expiresAt <= max(t.tx.State.Clock, notBefore) {
		return 0, &pb.Result{Code: pb.Code_LINK_TIMES}
	}
	return expiresAt, nil
}

// setExpiry changes the expiry of a batch. It returns false, and changes nothing, unless
// updatedAt is later than the expiry's last change, so a merge keeps the later of two changes.
func (l *ledger) setExpiry(space uint32, batch *pb.Take, expiresAt, updatedAt int64) bool {
	if updatedAt <= batch.UpdatedAt {
		return false
	}

	row := l.batchToChange(space, batch.Id)
	row.ExpiresAt = expiresAt
	row.UpdatedAt = updatedAt
	return true
}

// setStart is setExpiry for the start. The start has its own time of change, so that a merge does
// not drop a pause because the other side has changed the expiry since.
func (l *ledger) setStart(space uint32, batch *pb.Take, notBefore, updatedAt int64) bool {
	if updatedAt <= batch.StartUpdatedAt {
		return false
	}

	row := l.batchToChange(space, batch.Id)
	row.NotBefore = notBefore
	row.StartUpdatedAt = updatedAt
	return true
}
