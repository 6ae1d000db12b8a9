package dedup

import (
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// This file deletes expired idempotency records. An expired record no longer answers retries, and may be deleted
// an hour or two later (see Txn.DueBy).
//
// Normally, deletion is a side effect of applying log entries. Each entry may delete more records than it can add,
// so deletion keeps up with any steady traffic. But after a burst of traffic, there may be too few new entries to
// delete all records of the burst. The leader then proposes the command ExpireRecords to delete the rest.

// MaxExpire is the most records that ExpireRecords deletes one by one.
const MaxExpire = 4096

// Expire applies ExpireRecords.
func (f *Filter) Expire(op *pb.ExpireRecords) *pb.Result {
	by := f.tx.DueBy()
	before := f.tx.State.IdempotencyRecords
	limit := min(op.Limit, MaxExpire)

	switch {
	case before > uint64(limit) && f.areAllDue(by):
		f.tx.Batch.Clear(store.Idempotency)
		f.tx.Batch.Clear(store.IdempotencyExpiry)
		f.tx.State.IdempotencyRecords = 0
	case limit > 0:
		f.SweepRecords(by, int(limit))
	}

	return &pb.Result{Count: before - f.tx.State.IdempotencyRecords}
}

// areAllDue reports whether every record had expired at a time.
func (f *Filter) areAllDue(by int64) bool {
	all := true
	f.tx.Batch.Scan(store.IdempotencyExpiry, schema.TimeKey(max(by+1, 0), nil), nil, func(_, _ []byte) bool {
		all = false
		return false
	})
	return all
}

// SweepRecords removes up to limit records that had expired at a time.
func (f *Filter) SweepRecords(by int64, limit int) {
	for _, key := range f.tx.DueRows(store.IdempotencyExpiry, by, limit) {
		f.forgetRecord(key)
	}
}

// NeedsExpiry reports whether ExpireRecords would make progress at a time in Unix milliseconds:
// a record is due, or one has expired and an entry would bring it closer to being due.
func NeedsExpiry(db *store.DB, state *pb.ClusterState, now int64) (bool, error) {
	if state.IdempotencyRecords == 0 || cmdset.Of(state) < cmdset.RecordExpiry {
		return false, nil
	}

	rows, err := db.Reader() // it skips the rows of deleted records
	if err != nil {
		return false, err
	}
	defer rows.Close()

	needed := false
	err = rows.Scan(store.IdempotencyExpiry, nil, nil, func(key, _ []byte) bool {
		oldest := int64(binary.BigEndian.Uint64(key))
		needed = oldest <= state.DueBy || oldest <= now && txn.AdvancesDueBy(state, now)
		return false
	})
	return needed, err
}
