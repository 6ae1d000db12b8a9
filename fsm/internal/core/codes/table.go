package codes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/downtime"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A batch is the voucher codes that one request issued. A tier is the keys of one length in a key space.

// Limits of commands. Texts are measured in bytes.
const (
	MaxTake      = 100_000
	MaxUses      = 1_000_000_000
	MaxLabel     = 128
	MaxReference = 256
)

// Keys is what a Table needs of the key tables.
type Keys interface {
	// CodeTiers returns the tiers of a redeemable key space, or a refusal.
	CodeTiers(name string) ([]spacerow.Tier, *pb.Result)
	// LeaseCodes leases up to count positions of the last tier. spans are the grants together
	// with the leased positions that have a blocked word, so they are far fewer runs.
	LeaseCodes(op *pb.TakeCodes, count uint64) (_ *pb.Result, spans []keyspace.Run)
	// Redeemable returns the ids of the first tiers of all redeemable key spaces.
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

// New returns a Table that writes to tx.Batch. It reports each redemption and each undo to listener, which
// queues the events for webhooks.
func New(tx *txn.Txn, keys Keys, listener Listener) *Table {
	t := &Table{tx: tx, keys: keys, listener: listener}
	t.ledger.put = func(key, value []byte) { tx.Batch.Put(store.Codes, key, value) }
	t.ledger.add = func(key, value []byte) { tx.Batch.Add(store.Codes, key, value) }
	return t
}

// Load is called when the state machine loads a state. It empties the caches, which describe the
// previous one.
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

// now returns the timestamp for rows. It uses the entry's time, because the replicated clock
// stays ahead after a leader's clock was wrong. It is never 0, which in a row means "not yet".
func (t *Table) now() int64 { return max(t.tx.Time, 1) }

// Take issues a batch of codes. It refuses with NOT_ENOUGH_UNUSED if the last tier has too few
// keys. The leader then generates more keys and retries the command. idempotencyKey may be empty.
func (t *Table) Take(op *pb.TakeCodes, idempotencyKey string) *pb.Result {
	tiers, refused := t.keys.CodeTiers(op.Keyspace)
	if refused != nil {
		return refused
	}
	if op.Count == 0 || op.Count > MaxTake || op.Uses > MaxUses || len(op.Label) > MaxLabel {
		return refusal.New(pb.Code_INVALID, "a take is beyond its limits")
	}

	// The id of its first tier identifies the whole key space.
	space := tiers[0].ID
	request := t.requestHash(idempotencyKey)
	if refused := t.refuseSecondBatch(space, request); refused != nil {
		return refused
	}

	expiresAt, refused := t.expiry(op.NotBefore, op.ExpiresAt, op.Ttl)
	if refused != nil {
		return refused
	}

	last := tiers[len(tiers)-1]
	result, spans := t.lease(op, last)
	if result.Code != pb.Code_OK || t.tx.Err() != nil {
		return result
	}

	// BehindGap means that a damaged log is being replayed, and that an unreadable earlier entry was skipped. If
	// the skipped entry issued codes, those codes now look unused, so this command may just have received the
	// same codes. Recording the batch would give them this batch's settings. For example, a spent single-use code
	// could get 500 new uses. So do not record the batch. Its codes then stay invalid.
	if t.tx.BehindGap {
		return result
	}

	terms := &pb.Take{
		Id:        t.nextBatchID(space),
		Owner:     op.Owner,
		Label:     op.Label,
		Uses:      max(op.Uses, 1),
		CreatedAt: t.now(),
		NotBefore: op.NotBefore,
		ExpiresAt: expiresAt,
		Request:   request,
	}
	t.ledger.addBatch(space, terms, result.Count)
	for _, span := range spans {
		t.ledger.issueRun(space, run{tier: last.ID, Run: span, batch: terms.Id})
	}

	result.Take = terms.Id
	result.NotBefore = terms.NotBefore
	if t.tx.Uses(cmdset.BatchExpiry) {
		result.ExpiresAt = expiresAt
	}
	return result
}

// nextBatchID returns the id of a new batch. It is based on the time in microseconds, so that it is
// not reused after a rollback of the log.
func (t *Table) nextBatchID(space uint32) uint64 {
	return max(t.ledger.space(space).LastTake+1, uint64(t.now())*1000)
}

// lease reserves op.Count keys as voucher codes. It returns their numbers twice, as two lists of ranges that
// differ in how they treat codes with a blocked word. Suppose that lease reserves the numbers 0 to 99, and that
// code 50 contains a blocked word:
//
//   - result.Grants has the codes for the client: 0 to 49, and 51 to 99. (Before cmdset.Exclusions, this list
//     includes code 50.)
//   - spans has 0 to 99. The batch stores this list, because it has fewer ranges.
func (t *Table) lease(op *pb.TakeCodes, last spacerow.Tier) (result *pb.Result, spans []keyspace.Run) {
	leaseOmitsBlocked := t.tx.Uses(cmdset.Exclusions)
	result = &pb.Result{}
	// One lease does a limited amount of work and may yield too few keys, so repeat it.
	for result.Count < op.Count && t.tx.Err() == nil {
		leased, leasedSpans := t.keys.LeaseCodes(op, op.Count-result.Count)
		if leased.Code != pb.Code_OK {
			return leased, nil
		}
		if len(leased.Grants) == 0 && !leaseOmitsBlocked {
			// Before Exclusions, a lease grants every key that it finds. So it has found none, and
			// another round would get none either.
			t.tx.Fail(fmt.Errorf("%w: the unused keys of %q are missing", schema.ErrDamaged, op.Keyspace))
		}

		result.Grants = append(result.Grants, leased.Grants...)
		spans = append(spans, leasedSpans...)
		if leaseOmitsBlocked {
			result.Count += leased.Count
			continue
		}
		// Before cmdset.Exclusions, the grants include keys with a blocked word. Do not count those keys, so
		// that the next round leases replacements.
		for _, grant := range leased.Grants {
			result.Count += countAllowed(last, grant)
		}
	}

	// Each lease is in ascending order, but a later one may have wrapped around to position 0.
	if t.tx.Uses(cmdset.OrderedCodes) {
		slices.SortFunc(result.Grants, func(a, b *pb.Grant) int { return cmp.Compare(a.From, b.From) })
	}
	return result, spans
}

// countAllowed returns how many keys of a grant have no blocked word.
//
// Only these keys count as codes of a batch, because kgs never hands out the others.
func countAllowed(tier spacerow.Tier, grant *pb.Grant) uint64 {
	if tier.Blocklist == nil {
		return grant.Count
	}

	var allowed uint64
	keys := tier.Perm.AppendKeys(nil, grant.From, grant.Count)
	for key := range slices.Chunk(keys, tier.Perm.Space().KeyLength()) {
		if !tier.Blocklist.Blocks(key) {
			allowed++
		}
	}
	return allowed
}

// Change redeems a code, undoes a redemption, or revokes a code.
func (t *Table) Change(op *pb.ChangeCode) *pb.Result {
	tiers, refused := t.keys.CodeTiers(op.Keyspace)
	if refused != nil {
		return refused
	}
	if !isWellFormed(op) {
		return refusal.New(pb.Code_INVALID, "a change of a code with a wrong action or reference")
	}

	id, spelling, refused := locate(tiers, op.Code)
	if refused != nil {
		return refused
	}

	code := t.ledger.code(id)
	if code == nil {
		return &pb.Result{Code: pb.Code_CODE_NOT_ISSUED}
	}

	change := &pb.CodeChange{Code: spelling, Take: code.batch.Id, Label: code.batch.Label}
	// Replayed tells the client that it has made a retry. Older command sets do not set it here.
	replayed := t.tx.Uses(cmdset.CodeReplays) && t.isDone(op, code)
	switch op.Action {
	case pb.ChangeCode_REDEEM:
		why := t.redeem(op, code, change)
		if why == pb.Code_REDEMPTIONS_PAUSED {
			return downtime.Refuse(why, t.tx.State.Pause)
		}
		if why != pb.Code_OK {
			return &pb.Result{Code: why}
		}
	case pb.ChangeCode_UNDO:
		t.undo(op, code, change)
	case pb.ChangeCode_REVOKE:
		t.ledger.revoke(code)
	}

	return &pb.Result{CodeChange: change, Replayed: replayed}
}

// isWellFormed reports whether a change has a known action, and a reference if it needs one.
func isWellFormed(op *pb.ChangeCode) bool {
	switch op.Action {
	case pb.ChangeCode_REDEEM, pb.ChangeCode_UNDO:
		return op.Reference != "" && len(op.Reference) <= MaxReference
	case pb.ChangeCode_REVOKE:
		return op.Reference == ""
	}
	return false
}

// isDone reports whether an earlier command has made this change, so that op is a retry. Revoking a
// code of a revoked batch counts as a retry too, except in command sets before RevokeReplays.
func (t *Table) isDone(op *pb.ChangeCode, code *issuedCode) bool {
	if op.Action == pb.ChangeCode_REVOKE {
		revokedWithBatch := code.batch.RevokedAt != 0 && t.tx.Uses(cmdset.RevokeReplays)
		return code.use.Revoked || revokedWithBatch
	}

	earlier := t.ledger.redemption(code, op.Reference)
	if op.Action == pb.ChangeCode_UNDO {
		return earlier.GetUndoneAt() != 0
	}
	return earlier != nil
}

// redeem spends one use of a voucher code, and fills in change. It returns Code_OK, or the reason for the
// refusal.
//
// op.Reference is the client's name for the redemption, such as an order id. If the code was already redeemed under
// that name, the request is a retry: it spends nothing, and gets the original answer. A retry is refused only if
// the redemption was undone, or if a recovery has left it unclear whether the redemption was ever committed (see
// [Table.SuspendAll]).
func (t *Table) redeem(op *pb.ChangeCode, code *issuedCode, change *pb.CodeChange) pb.Code {
	// The reference comes first, so that a retry succeeds even if the code has expired, or been
	// paused, revoked or used up since.
	earlier := t.ledger.redemption(code, op.Reference)
	if earlier.GetUndoneAt() != 0 {
		return pb.Code_REDEMPTION_UNDONE
	}
	if earlier != nil && isUnconfirmed(t.ledger.space(code.space), earlier) {
		return pb.Code_REDEMPTION_UNCONFIRMED
	}
	if earlier != nil {
		change.Time = earlier.Time
		change.UsesLeft = earlier.UsesLeft
		return pb.Code_OK
	}

	if why := validity(code.batch, code.use, t.tx.State.Clock); why != pb.Code_OK {
		return why
	}
	if t.ledger.space(code.space).RedemptionsLost {
		return pb.Code_REDEMPTIONS_LOST
	}
	if downtime.Current(t.tx) != nil {
		return pb.Code_REDEMPTIONS_PAUSED
	}

	change.Time = t.now()
	change.UsesLeft = usesLeft(code.batch, code.use) - 1
	redemption := &pb.Redemption{Time: change.Time, UsesLeft: change.UsesLeft}
	if t.tx.Uses(cmdset.UnconfirmedRedemptions) {
		// After a recovery, the index tells whether the redemption is known to be committed (see
		// SuspendAll).
		redemption.Index = t.tx.Index
	}

	t.ledger.redeem(code, op.Reference, redemption)
	t.listener(pb.WebhookEvent_CODE_REDEEMED, op, change)
	return pb.Code_OK
}

// undo cancels a redemption, and fills in change. It notifies webhooks only if it really cancelled one.
//
// A client's undo can arrive before the redemption that it is meant to cancel. undo then still records
// op.Reference, the redemption's name, as undone, so that the redemption is refused when it arrives.
func (t *Table) undo(op *pb.ChangeCode, code *issuedCode, change *pb.CodeChange) {
	redemption := t.ledger.redemption(code, op.Reference)
	isRetry := redemption.GetUndoneAt() != 0
	if !isRetry {
		t.ledger.undo(code, op.Reference, redemption, t.now())
	}

	change.Time = redemption.GetTime()
	change.UsesLeft = usesLeft(code.batch, code.use)
	if !isRetry && redemption != nil {
		t.listener(pb.WebhookEvent_CODE_UNDONE, op, change)
	}
}

// RevokeTake revokes all codes of a batch. If op.As names an owner, the batch must belong to that owner. The
// result's Count is the number of codes in the batch, including codes that were revoked before.
func (t *Table) RevokeTake(op *pb.RevokeTake) *pb.Result {
	tiers, refused := t.keys.CodeTiers(op.Keyspace)
	if refused != nil {
		return refused
	}

	// The id of its first tier identifies the whole key space.
	batch := t.ledger.batch(tiers[0].ID, op.Take)
	if batch == nil {
		return refusal.New(pb.Code_TAKE_NOT_FOUND, "%d", op.Take)
	}
	if op.As != "" && op.As != batch.Owner {
		return &pb.Result{Code: pb.Code_NOT_OWNER}
	}

	isFirst := t.ledger.revokeBatch(tiers[0].ID, batch, t.now())
	replayed := !isFirst && t.tx.Uses(cmdset.RevokeReplays)
	return &pb.Result{Count: batch.Counts.GetIssued(), Replayed: replayed}
}

// Confirm records that the orders were redeemed again after each [Table.Resume]. It reports whether that was due.
func (t *Table) Confirm() (wasDue bool) {
	for _, space := range t.keys.Redeemable() {
		if t.ledger.space(space).RedeemAgain {
			t.ledger.spaceToChange(space).RedeemAgain = false
			wasDue = true
		}
	}
	return wasDue
}

// SuspendAll makes all voucher key spaces refuse new redemptions until an admin resumes them
// ([Table.Resume]). It is called when the cluster is recovered from one surviving node. The log entries that
// were lost with the other nodes may have redeemed codes, and those codes could otherwise be spent twice.
func (t *Table) SuspendAll() {
	for _, space := range t.keys.Redeemable() {
		t.ledger.suspend(space)

		// The surviving node's last log entries may never have been committed. For example, the survivor's entry
		// 50 redeems a single-use code for Alice. But the other nodes never received that entry, and let Bob
		// redeem the code before they were lost. If Alice now retries, she must not be told that she succeeded.
		//
		// So record the range of entries that may be uncommitted. A retry of a redemption in that range is
		// refused until the admin resumes the key space.
		row := t.ledger.spaceToChange(space)
		// If an earlier recovery recorded a range, keep it: the key space has redeemed nothing since.
		if row.UnconfirmedBefore == 0 && t.tx.Uses(cmdset.UnconfirmedRedemptions) {
			row.UnconfirmedAfter = t.tx.Committed
			row.UnconfirmedBefore = t.tx.Index
		}
	}
}

// Suspend makes one key space refuse new redemptions until [Table.Resume], because a node redeemed or revoked
// some of its codes while it was apart from the cluster (see [Reports]).
func (t *Table) Suspend(name string) {
	if tiers, refused := t.keys.CodeTiers(name); refused == nil {
		t.ledger.suspend(tiers[0].ID)
	}
}

// isUnconfirmed reports whether a redemption lies in the range of log entries that may never have
// been committed (see SuspendAll). Indexes above that range come from another cluster's backup.
func isUnconfirmed(space *pb.CodeSpace, r *pb.Redemption) bool {
	return space.UnconfirmedAfter < r.Index && r.Index < space.UnconfirmedBefore
}

// Resume lets a suspended key space redeem voucher codes again. kgs suspends a key space when records of
// redemptions may have been lost, because a code could then be spent twice. By resuming, an admin accepts
// that risk. Resume does nothing if the key space is not suspended.
func (t *Table) Resume(name string) {
	tiers, refused := t.keys.CodeTiers(name)
	if refused != nil {
		return
	}

	// The id of its first tier identifies the whole key space.
	space := tiers[0].ID
	if !t.ledger.space(space).RedemptionsLost {
		return
	}

	row := t.ledger.spaceToChange(space)
	row.RedemptionsLost = false
	row.RedeemAgain = t.tx.Uses(cmdset.RepeatsOfOrders)
	// Also stop refusing retries of the redemptions that may never have been committed (see SuspendAll).
	row.UnconfirmedAfter = 0
	row.UnconfirmedBefore = 0
}
