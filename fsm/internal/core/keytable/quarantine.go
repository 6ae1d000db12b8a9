package keytable

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/dedup"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// Quarantine is how long returned keys wait before they can be issued again. It is longer than
	// idempotency keys are kept, so the replayed result of an old request never contains keys that
	// another caller has by now.
	Quarantine = dedup.RecordKept + time.Hour
	// maxQuarantineRows limits the runs that one entry moves out of quarantine. The limit rises
	// by one for each run that the entry puts into quarantine, so that no backlog can build up.
	maxQuarantineRows = 512
	// oldQuarantineRows is the limit for one command before version 3.
	oldQuarantineRows = 64
)

// Return moves keys into quarantine. By default it returns either all keys or none; with
// op.Partly it skips those that cannot be returned, and the result's detail gives the reason
// for the first one.
func (t *Tables) Return(op *pb.ReturnKeys) *pb.Result {
	receipt, err := receipts.OpenOwn(op.As, t.tx.State.ReceiptSecret, op.Receipt)
	if err != nil {
		return refusal.New(pb.Code_INVALID_RECEIPT, "%v", err)
	}

	s := spaceByID(t.spaces, receipt.Space)
	if s == nil {
		return refusal.New(pb.Code_INVALID_RECEIPT, "its key space is gone")
	}
	if s.row.Redeemable {
		return refusal.New(pb.Code_NOT_RETURNABLE, "%q is redeemable: revoke its codes instead", s.row.Name)
	}

	positions := make([]uint64, 0, len(op.Keys))
	var firstRefusal *pb.Result
	for _, key := range op.Keys {
		pos, refused := t.checkReturn(s, receipt, key)
		switch {
		case refused == nil:
			positions = append(positions, pos)
		case !op.Partly:
			return refused
		case firstRefusal == nil:
			firstRefusal = refused
		}
	}

	slices.Sort(positions)
	runs := make([]keyspace.Run, len(positions))
	for i, pos := range positions {
		if i > 0 && pos == positions[i-1] {
			return refusal.New(pb.Code_NOT_RETURNABLE, "%s is named twice", s.perm.AppendKey(nil, pos))
		}
		runs[i] = keyspace.Run{From: pos, To: pos + 1}
	}

	for _, run := range joinRuns(runs) {
		t.quarantine(s, run)
	}

	if t.tx.Uses(cmdset.EntryBudgets) {
		t.endQuarantine(s)
	}
	return &pb.Result{Count: uint64(len(positions)), Detail: firstRefusal.GetDetail()}
}

// checkReturn checks a key against the receipt and against the key's current state.
func (t *Tables) checkReturn(s *space, receipt receipts.Receipt, key string) (uint64, *pb.Result) {
	pos, ok := s.perm.Position(key)
	if !ok {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is not a key of %q: %s", key, s.row.Name, s.perm.Fault(key))
	}

	lease, ok := receipts.LeaseOf(receipt, pos)
	if !ok {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is not of this receipt", key)
	}

	row := t.usedAt(s, pos)
	if row.GetPurpose() == pb.Purpose_BLOCKED {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s was burned by a restore", key)
	}
	if row == nil || row.Lease != lease || row.Purpose != pb.Purpose_LEASE {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s was returned before", key)
	}

	// A retry gets a new receipt after a recovery, but a lost entry may have bound the key.
	if t.tx.Uses(cmdset.FinalRecoveries) && row.Index <= lostlog.LastRecovery(t.tx.State) {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s was taken before the cluster was recovered", key)
	}
	if pos < s.row.Floor {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is below the floor of the key space", key)
	}
	if t.isBound(s, pos, t.folding.Canonical(key)) {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is, or was, bound to a link", key)
	}

	return pos, nil
}

// quarantine marks leased positions, which may span several rows, as returned.
func (t *Tables) quarantine(s *space, run keyspace.Run) {
	t.used(s).Cut(run, func(*pb.Used) bool { return true })
	t.usedRows(s).Put(run, t.newUsed(pb.Purpose_RETURNED)) // Cut has removed all rows of the run
	t.tx.Batch.Put(store.Quarantine, quarantineKey(s.row.Id, t.tx.State.Clock+Quarantine.Milliseconds(), run.From),
		binary.BigEndian.AppendUint64(nil, run.To))
	t.moved--
	s.row.Returned += run.Len()
	s.dirty = true
}

// endQuarantine moves returned runs whose quarantine is over to unused_keys. It reports whether
// there may be more of them.
func (t *Tables) endQuarantine(s *space) (more bool) {
	if s.row.Returned == 0 {
		return false
	}

	limit := oldQuarantineRows
	if t.tx.Uses(cmdset.EntryBudgets) {
		limit = maxQuarantineRows - t.moved
	}

	seen := 0
	over := t.tx.Rows(store.Quarantine, schema.SpaceKey(s.row.Id), quarantineKey(s.row.Id, t.tx.State.Clock+1, 0), func() bool {
		more = seen == limit
		seen++
		return !more
	})

	for _, row := range over {
		t.tx.Batch.Delete(store.Quarantine, row.Key)
		run := quarantinedRun(row)
		returned := t.used(s).Cut(run, func(u *pb.Used) bool {
			if t.tx.Uses(cmdset.ExpiryByEntryTime) {
				t.tx.State.ReissuedTo = max(t.tx.State.ReissuedTo, u.Index)
			}
			return u.Purpose == pb.Purpose_RETURNED
		})
		t.expect(returned && t.unused(s).Add(run), s, run, "in quarantine, but not returned")
		s.row.Returned -= run.Len()
		t.countFreed(s, run)
	}

	t.moved += len(over)
	return more
}

// burnQuarantine blocks all positions that are in quarantine.
func (t *Tables) burnQuarantine(s *space, blocked *pb.Used) {
	for _, row := range t.tx.Rows(store.Quarantine, schema.SpaceKey(s.row.Id), schema.SpaceKey(s.row.Id+1), func() bool { return true }) {
		t.tx.Batch.Delete(store.Quarantine, row.Key)
		run := quarantinedRun(row)
		returned := t.used(s).Cut(run, func(u *pb.Used) bool { return u.Purpose == pb.Purpose_RETURNED })
		t.expect(returned && t.used(s).Insert(run, blocked), s, run, "in quarantine, but not returned")
	}
	s.tally().Burned += s.row.Returned
	s.row.Returned = 0
}

// Restamp shortens the quarantines that began while the clock was ahead, as if they had begun
// now. It is a step of SetClock. It calls spend before each row, and leaves the row unchanged
// if that returns false.
func (t *Tables) Restamp(now int64, spend func() bool) {
	latest := now + Quarantine.Milliseconds()
	for _, s := range t.spaces {
		for _, row := range t.tx.Rows(store.Quarantine, quarantineKey(s.row.Id, latest+1, 0), schema.SpaceKey(s.row.Id+1), spend) {
			t.tx.Batch.Delete(store.Quarantine, row.Key)
			t.tx.Batch.Put(store.Quarantine, quarantineKey(s.row.Id, latest, binary.BigEndian.Uint64(row.Key[12:])), row.Value)
		}
	}
}

func quarantinedRun(row schema.Row) keyspace.Run {
	return keyspace.Run{From: binary.BigEndian.Uint64(row.Key[12:]), To: binary.BigEndian.Uint64(row.Value)}
}

func quarantineKey(id uint32, until int64, pos uint64) []byte {
	return binary.BigEndian.AppendUint64(schema.PositionKey(id, uint64(until)), pos)
}
