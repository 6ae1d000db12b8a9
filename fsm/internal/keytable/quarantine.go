package keytable

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/dedup"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/receipts"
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
	// maxQuarantineRows is the number of returned runs that one entry moves out of quarantine. The entry may
	// move one more for each run that it returns, so that runs that are due cannot pile up.
	maxQuarantineRows = 512
	// oldQuarantineRows is the limit for one command before version 3.
	oldQuarantineRows = 64
)

// Return moves keys into quarantine. By default it returns either all keys or none; with op.Partly it
// skips those that cannot be returned. The result's detail says why the first of them cannot.
func (t *Tables) Return(op *pb.ReturnKeys) *pb.Result {
	receipt, err := receipts.OpenOwn(op.As, t.tx.State.ReceiptSecret, op.Receipt)
	if err != nil {
		return refusal.New(pb.Code_INVALID_RECEIPT, "%v", err)
	}
	s := t.spaceByID(receipt.Space)
	if s == nil {
		return refusal.New(pb.Code_INVALID_RECEIPT, "its key space is gone")
	}
	if s.row.Redeemable {
		return refusal.New(pb.Code_NOT_RETURNABLE, "%q is redeemable: revoke its codes instead", s.row.Name)
	}
	positions := make([]uint64, 0, len(op.Keys))
	var others *pb.Result
	for _, key := range op.Keys {
		pos, refused := t.returnable(s, receipt, key)
		switch {
		case refused == nil:
			positions = append(positions, pos)
		case !op.Partly:
			return refused
		case others == nil:
			others = refused
		}
	}
	slices.Sort(positions)
	for i := 1; i < len(positions); i++ {
		if positions[i] == positions[i-1] {
			return refusal.New(pb.Code_NOT_RETURNABLE, "%s is named twice", s.perm.AppendKey(nil, positions[i]))
		}
	}
	for _, run := range runsOf(positions) {
		t.quarantine(s, run)
	}
	if t.tx.Uses(cmdset.EntryBudgets) {
		t.endQuarantine(s)
	}
	return &pb.Result{Count: uint64(len(positions)), Detail: others.GetDetail()}
}

// returnable checks a key against the receipt and against the key's current state.
func (t *Tables) returnable(s *space, receipt receipts.Receipt, key string) (uint64, *pb.Result) {
	pos, ok := s.perm.Position(key)
	if !ok {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is not a key of %q: %s", key, s.row.Name, s.perm.Fault(key))
	}
	lease, ok := receipts.LeaseOf(receipt, pos)
	if !ok {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is not of this receipt", key)
	}
	row := t.leased(s, pos)
	if row.GetPurpose() == pb.Purpose_BLOCKED {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s was burned by a restore", key)
	}
	if row == nil || row.Lease != lease || row.Purpose != pb.Purpose_LEASE {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s was returned before", key)
	}
	if t.tx.Uses(cmdset.FinalRecoveries) && row.Index <= lostlog.LastRecovery(t.tx.State) { // a repeated request gets a new receipt, but lost entries may have bound the key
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

// runsOf joins sorted, distinct positions into runs.
func runsOf(positions []uint64) []keyspace.Run {
	var runs []keyspace.Run
	for _, pos := range positions {
		if n := len(runs); n > 0 && runs[n-1].To == pos {
			runs[n-1].To++
		} else {
			runs = append(runs, keyspace.Run{From: pos, To: pos + 1})
		}
	}
	return runs
}

// quarantine marks leased positions, which may span several rows, as returned.
func (t *Tables) quarantine(s *space, run keyspace.Run) {
	t.used(s).Cut(run, func(*pb.Used) bool { return true })
	t.usedRows(s).Put(run, &pb.Used{ // Cut has removed all rows of the run
		Purpose: pb.Purpose_RETURNED,
		Node:    t.tx.Node, Term: t.tx.Term, Index: t.tx.Index, Time: t.tx.State.Clock,
	})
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
	most := oldQuarantineRows
	if t.tx.Uses(cmdset.EntryBudgets) {
		most = maxQuarantineRows - t.moved
	}
	type row struct {
		key []byte
		run keyspace.Run
	}
	var over []row
	t.tx.Batch.Scan(store.Quarantine, schema.SpaceKey(s.row.Id), quarantineKey(s.row.Id, t.tx.State.Clock+1, 0), func(key, value []byte) bool {
		if more = len(over) == most; more {
			return false
		}
		over = append(over, row{slices.Clone(key), keyspace.Run{
			From: binary.BigEndian.Uint64(key[12:]), To: binary.BigEndian.Uint64(value)}})
		return true
	})
	for _, r := range over {
		t.tx.Batch.Delete(store.Quarantine, r.key)
		returned := t.used(s).Cut(r.run, func(u *pb.Used) bool {
			if t.tx.Uses(cmdset.ExpiryByEntryTime) {
				t.tx.State.ReissuedTo = max(t.tx.State.ReissuedTo, u.Index)
			}
			return u.Purpose == pb.Purpose_RETURNED
		})
		t.expect(returned && t.unused(s).Add(r.run), s, r.run, "in quarantine, but not returned")
		s.row.Returned -= r.run.Len()
		s.row.Used -= r.run.Len()
		s.row.Unused += r.run.Len()
		s.dirty = true
	}
	t.moved += len(over)
	return more
}

// dropQuarantine blocks the returned positions.
func (t *Tables) dropQuarantine(s *space, blocked *pb.Used) {
	var keys [][]byte
	var runs []keyspace.Run
	t.tx.Batch.Scan(store.Quarantine, schema.SpaceKey(s.row.Id), schema.SpaceKey(s.row.Id+1), func(key, value []byte) bool {
		keys = append(keys, slices.Clone(key))
		runs = append(runs, keyspace.Run{From: binary.BigEndian.Uint64(key[12:]), To: binary.BigEndian.Uint64(value)})
		return true
	})
	for i, run := range runs {
		t.tx.Batch.Delete(store.Quarantine, keys[i])
		returned := t.used(s).Cut(run, func(u *pb.Used) bool { return u.Purpose == pb.Purpose_RETURNED })
		t.expect(returned && t.used(s).Insert(run, blocked), s, run, "in quarantine, but not returned")
	}
	s.row.Returned = 0
}

// Restamp is the part of SetClock that corrects the returned keys that would wait for longer than new ones. It asks
// spend before it changes a row.
func (t *Tables) Restamp(now int64, spend func() bool) {
	latest := now + Quarantine.Milliseconds()
	for _, s := range t.spaces {
		for _, row := range t.tx.Rows(store.Quarantine, quarantineKey(s.row.Id, latest+1, 0), schema.SpaceKey(s.row.Id+1), spend) {
			t.tx.Batch.Delete(store.Quarantine, row.Key)
			t.tx.Batch.Put(store.Quarantine, quarantineKey(s.row.Id, latest, binary.BigEndian.Uint64(row.Key[12:])), row.Value)
		}
	}
}

func quarantineKey(id uint32, until int64, pos uint64) []byte {
	return binary.BigEndian.AppendUint64(schema.PositionKey(id, uint64(until)), pos)
}
