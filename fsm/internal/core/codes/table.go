package codes

import (
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// Limits of commands. Texts are measured in bytes.
const (
	MaxTake      = 100_000
	MaxUses      = 1_000_000_000
	MaxLabel     = 128
	MaxReference = 256
)

// Keys is what a Table needs of the key tables.
type Keys interface {
	// CodeLengths returns the lengths of a redeemable key space, or a refusal.
	CodeLengths(name string) ([]spacerow.Length, *pb.Result)
	// LeaseCodes leases up to count positions of the last length. spans are the grants together
	// with the leased positions that have a blocked word, so they are far fewer runs.
	LeaseCodes(op *pb.TakeCodes, count uint64) (_ *pb.Result, spans []keyspace.Run)
	// Redeemable returns the ids of the first lengths of all redeemable key spaces.
	Redeemable() []uint32
}

// Listener is called when a code is redeemed, and when a redemption is undone.
type Listener func(kind pb.WebhookEvent_Type, op *pb.ChangeCode, change *pb.CodeChange)

// Table applies the commands for codes. It belongs to the applying goroutine.
type Table struct {
	tx       *txn.Txn
	keys     Keys
	listener Listener
	ledger   ledger
}

// New returns a Table.
func New(tx *txn.Txn, keys Keys, listener Listener) *Table {
	t := &Table{tx: tx, keys: keys, listener: listener}
	t.ledger.put = func(key, value []byte) { tx.Batch.Put(store.Codes, key, value) }
	t.ledger.add = func(key, value []byte) { tx.Batch.Add(store.Codes, key, value) }
	return t
}

// Load empties the caches, which describe the previous state.
func (t *Table) Load(*store.DB) error {
	t.ledger = ledger{put: t.ledger.put, add: t.ledger.add}
	return nil
}

// StartEntry must be called before the commands of each entry.
func (t *Table) StartEntry() { t.ledger.rows = t.tx.Batch }

// EndEntry writes the counts that the current entry has changed.
func (t *Table) EndEntry() {
	t.ledger.flush()
	t.tx.Fail(t.ledger.err)
}

// now returns the timestamp for rows. It uses the entry's time, because the machine's clock
// stays ahead after a leader's clock was wrong.
func (t *Table) now() int64 { return max(t.tx.Time, 1) }

// Take issues a batch of codes. It refuses with NOT_ENOUGH_UNUSED if the last length has too
// few keys.
func (t *Table) Take(op *pb.TakeCodes) *pb.Result {
	lengths, refused := t.keys.CodeLengths(op.Keyspace)
	if refused != nil {
		return refused
	}
	if op.Count == 0 || op.Count > MaxTake || op.Uses > MaxUses || len(op.Label) > MaxLabel {
		return refusal.New(pb.Code_INVALID, "a take is beyond its limits")
	}

	space, last := lengths[0].ID, lengths[len(lengths)-1]
	terms := &pb.Take{
		Owner:     op.Owner,
		Label:     op.Label,
		Uses:      max(op.Uses, 1),
		CreatedAt: t.now(),
		ExpiresAt: op.ExpiresAt,
	}
	if op.Ttl != 0 {
		terms.ExpiresAt = t.now() + op.Ttl
	}
	if (op.Ttl != 0 || op.ExpiresAt != 0) && terms.ExpiresAt <= t.tx.State.Clock {
		return &pb.Result{Code: pb.Code_LINK_TIMES}
	}

	result, spans := t.lease(op, last)
	if result.Code != pb.Code_OK || t.tx.Err() != nil {
		return result
	}

	// The id is based on the time in microseconds, so that it is not reused after a rollback of
	// the log.
	terms.Id = max(t.ledger.space(space, false).LastTake+1, uint64(t.now())*1000)
	result.Take = t.ledger.addTake(space, terms, result.Count).Id
	if t.tx.Uses(cmdset.TakeExpiry) {
		result.ExpiresAt = terms.ExpiresAt
	}

	for _, span := range spans {
		t.ledger.addRun(codeID{space, last.ID, span.From}, &pb.CodeRun{To: span.To, Take: result.Take})
		t.ledger.runs.add(run{last.ID, span, result.Take, make([]uint64, (span.Len()+63)/64)})
	}
	return result
}

// lease leases the positions for a take. One lease may get too few, because it reaches a limit.
// Before version 13, it also grants keys with blocked words, which the next round replaces.
func (t *Table) lease(op *pb.TakeCodes, last spacerow.Length) (result *pb.Result, spans []keyspace.Run) {
	sifted := t.tx.Uses(cmdset.Exclusions)
	result = &pb.Result{}
	for result.Count < op.Count && t.tx.Err() == nil {
		leased, more := t.keys.LeaseCodes(op, op.Count-result.Count)
		if leased.Code != pb.Code_OK {
			return leased, nil
		}
		if len(leased.Grants) == 0 && !sifted { // another round would get none either
			t.tx.Fail(fmt.Errorf("%w: the unused keys of %q are missing", schema.ErrDamaged, op.Keyspace))
		}

		result.Grants = append(result.Grants, leased.Grants...)
		spans = append(spans, more...)
		if sifted {
			result.Count += leased.Count
			continue
		}
		for _, g := range leased.Grants {
			result.Count += countAllowed(last, g)
		}
	}

	return result, spans
}

// countAllowed returns how many keys of a grant have no blocked word.
func countAllowed(in spacerow.Length, g *pb.Grant) uint64 {
	allowed := g.Count
	if in.Blocklist != nil {
		size := in.Perm.Space().KeyLength()
		for keys := in.Perm.AppendKeys(nil, g.From, g.Count); len(keys) > 0; keys = keys[size:] {
			if in.Blocklist.Blocks(keys[:size]) {
				allowed--
			}
		}
	}
	return allowed
}

// Change redeems a code, undoes a redemption, or revokes a code.
func (t *Table) Change(op *pb.ChangeCode) *pb.Result {
	lengths, refused := t.keys.CodeLengths(op.Keyspace)
	if refused != nil {
		return refused
	}

	if op.Action < 0 ||
		op.Action > pb.ChangeCode_REVOKE ||
		(op.Reference == "") != (op.Action == pb.ChangeCode_REVOKE) ||
		len(op.Reference) > MaxReference {
		return refusal.New(pb.Code_INVALID, "a change of a code with a wrong action or reference")
	}

	at, code, refused := locate(lengths, op.Code)
	if refused != nil {
		return refused
	}

	c := t.ledger.code(at)
	if c == nil {
		return &pb.Result{Code: pb.Code_CODE_NOT_ISSUED}
	}

	change := &pb.CodeChange{Code: code, Take: c.take.Id, Label: c.take.Label}
	replayed := t.tx.Uses(cmdset.CodeReplays) && t.isDone(op, c)
	switch op.Action {
	case pb.ChangeCode_REDEEM:
		if why := t.redeem(op, c, change); why != pb.Code_OK {
			return &pb.Result{Code: why}
		}
	case pb.ChangeCode_UNDO:
		t.undo(op, c, change)
	case pb.ChangeCode_REVOKE:
		t.ledger.revoke(c)
	}

	return &pb.Result{CodeChange: change, Replayed: replayed}
}

// isDone reports whether an earlier command has made this change.
func (t *Table) isDone(op *pb.ChangeCode, c *issuedCode) bool {
	if op.Action == pb.ChangeCode_REVOKE {
		return c.use.Revoked || c.take.RevokedAt != 0 && t.tx.Uses(cmdset.RevokeReplays)
	}
	r := t.ledger.redemption(c, op.Reference)
	return r != nil && (op.Action == pb.ChangeCode_REDEEM || r.UndoneAt != 0)
}

// redeem uses a code once. It looks up the reference first, so that a retry succeeds even if
// the code has expired, been revoked or been used up since.
func (t *Table) redeem(op *pb.ChangeCode, c *issuedCode, change *pb.CodeChange) pb.Code {
	if r := t.ledger.redemption(c, op.Reference); r.GetUndoneAt() != 0 {
		return pb.Code_REDEMPTION_UNDONE
	} else if r != nil && isUnconfirmed(t.ledger.space(c.space, false), r) {
		return pb.Code_REDEMPTION_UNCONFIRMED
	} else if r != nil {
		change.Time, change.UsesLeft = r.Time, r.UsesLeft
		return pb.Code_OK
	}

	if why := validity(c.take, c.use, t.tx.State.Clock); why != pb.Code_OK {
		return why
	}
	if t.ledger.space(c.space, false).RedemptionsLost {
		return pb.Code_REDEMPTIONS_LOST
	}

	change.Time, change.UsesLeft = t.now(), usesLeft(c.take, c.use)-1
	r := &pb.Redemption{Time: change.Time, UsesLeft: change.UsesLeft}
	if t.tx.Uses(cmdset.UnconfirmedRedemptions) {
		r.Index = t.tx.Index
	}

	t.ledger.redeem(c, op.Reference, r)
	t.listener(pb.WebhookEvent_CODE_REDEEMED, op, change)
	return pb.Code_OK
}

// undo cancels a redemption. It also records an unknown reference, because its redemption may
// still be in flight.
func (t *Table) undo(op *pb.ChangeCode, c *issuedCode, change *pb.CodeChange) {
	r := t.ledger.redemption(c, op.Reference)
	first := r.GetUndoneAt() == 0
	if first {
		t.ledger.undo(c, op.Reference, r, t.now())
	}
	change.Time, change.UsesLeft = r.GetTime(), usesLeft(c.take, c.use)
	if first && r != nil {
		t.listener(pb.WebhookEvent_CODE_UNDONE, op, change)
	}
}

// RevokeTake revokes all codes of a take.
func (t *Table) RevokeTake(op *pb.RevokeTake) *pb.Result {
	lengths, refused := t.keys.CodeLengths(op.Keyspace)
	if refused != nil {
		return refused
	}

	take := t.ledger.take(lengths[0].ID, op.Take)
	if take == nil {
		return refusal.New(pb.Code_TAKE_NOT_FOUND, "%d", op.Take)
	}
	if op.As != "" && op.As != take.Owner {
		return &pb.Result{Code: pb.Code_NOT_OWNER}
	}

	isFirst := t.ledger.revokeTake(lengths[0].ID, take, t.now())
	return &pb.Result{Count: take.Counts.GetIssued(), Replayed: !isFirst && t.tx.Uses(cmdset.RevokeReplays)}
}

// SuspendAll makes all redeemable key spaces refuse new redemptions, because the end of the log
// may be lost. It also marks the redemptions after the last entry that is known to be
// committed: the lost nodes may have given their uses to other references.
func (t *Table) SuspendAll() {
	for _, space := range t.keys.Redeemable() {
		t.ledger.suspend(space)
		// An earlier mark stays, because nothing was redeemed since.
		if row := t.ledger.space(space, true); row.UnconfirmedBefore == 0 && t.tx.Uses(cmdset.UnconfirmedRedemptions) {
			row.UnconfirmedAfter, row.UnconfirmedBefore = t.tx.Committed, t.tx.Index
		}
	}
}

// isUnconfirmed reports whether SuspendAll has marked a redemption. Higher indexes come from
// another cluster's backup.
func isUnconfirmed(space *pb.CodeSpace, r *pb.Redemption) bool {
	return space.UnconfirmedAfter < r.Index && r.Index < space.UnconfirmedBefore
}

// Resume lets a suspended key space accept redemptions again. It does nothing to other key spaces.
func (t *Table) Resume(name string) {
	if lengths, refused := t.keys.CodeLengths(name); refused == nil &&
		t.ledger.space(lengths[0].ID, false).RedemptionsLost {
		row := t.ledger.space(lengths[0].ID, true)
		row.RedemptionsLost = false
		row.UnconfirmedAfter = 0
		row.UnconfirmedBefore = 0
	}
}
