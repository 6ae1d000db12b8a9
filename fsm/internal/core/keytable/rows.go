package keytable

import (
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// unused returns the table unused_keys of the tier. It closes the front first, because the
// table still has the positions that were leased from it.
func (tr *tier) unused() keyspace.Set {
	tr.front.close()
	return keyspace.NewSet(setRows{tr.tx.Batch, store.UnusedKeys, tr.row.Id})
}

// skipped returns the table skipped_keys of the tier: the positions that jumps have passed
// and that were never leased. Aliases may have been claimed among them.
func (tr *tier) skipped() keyspace.Set {
	return keyspace.NewSet(setRows{tr.tx.Batch, store.SkippedKeys, tr.row.Id})
}

// used returns the table used_keys of the tier.
func (tr *tier) used() keyspace.Table[*pb.Used] {
	return keyspace.NewTable(tr.usedRows())
}

// usedRows returns the rows behind used. Unlike used, they do not check that runs are disjoint.
func (tr *tier) usedRows() keyspace.Rows[*pb.Used] {
	return usedRows{tr}
}

// insertUsed adds a run to used_keys that the caller has just taken out of unused_keys.
func (tr *tier) insertUsed(run keyspace.Run, row *pb.Used) {
	inserted := tr.used().Insert(run, row)
	tr.expect(inserted, run, "unused, and used too")
}

// cachedRow is a row of used_keys in memory.
type cachedRow struct {
	tier *tier // nil if no row is cached
	run  keyspace.Run
	row  *pb.Used
}

// usedAt returns the row of used_keys that contains a position, or nil. It caches the last row,
// because consecutive links usually get their keys from the same lease.
func (tr *tier) usedAt(pos uint64) *pb.Used {
	cached := tr.lastUsed
	if cached.tier == tr && cached.run.Contains(pos) {
		return cached.row
	}

	run, row, ok := tr.used().Find(pos)
	if !ok {
		return nil
	}
	*cached = cachedRow{tier: tr, run: run, row: row}
	return row
}

// newUsed returns a row of used_keys that names the current entry. Later commands read the term
// and the index, for example to check that a leader only releases keys of its own leases.
func newUsed(tx *txn.Txn, purpose pb.Purpose) *pb.Used {
	return &pb.Used{
		Purpose: purpose,
		Node:    tx.Node,
		Term:    tx.Term,
		Index:   tx.Index,
		Time:    tx.State.Clock,
	}
}

// isLeasedAs reports whether a row of used_keys still belongs to the lease with this id. row may
// be nil.
func isLeasedAs(row *pb.Used, lease uint64) bool {
	return row != nil && row.Purpose == pb.Purpose_LEASE && row.Lease == lease
}

// runAt returns the run that consists of one position.
func runAt(pos uint64) keyspace.Run { return keyspace.Run{From: pos, To: pos + 1} }

// setRows stores a keyspace.Set: the part of unused_keys or skipped_keys that belongs to a tier.
type setRows struct {
	batch  *store.Batch
	table  store.Table
	tierID uint32
}

func (r setRows) key(pos uint64) []byte { return schema.PositionKey(r.tierID, pos) }

func (r setRows) Floor(pos uint64) (keyspace.Run, struct{}, bool) {
	return schema.UnusedRow(r.batch.Floor(r.table, schema.SpaceKey(r.tierID), r.key(pos)))
}

func (r setRows) Ceil(pos uint64) (keyspace.Run, struct{}, bool) {
	return schema.UnusedRow(r.batch.Ceil(r.table, schema.SpaceKey(r.tierID), r.key(pos)))
}

func (r setRows) Put(run keyspace.Run, _ struct{}) {
	r.batch.Put(r.table, r.key(run.From), binary.BigEndian.AppendUint64(nil, run.To))
}

func (r setRows) Delete(from uint64) { r.batch.Delete(r.table, r.key(from)) }

// usedRows stores a keyspace.Table: the part of used_keys that belongs to a tier.
type usedRows struct{ tier *tier }

func (r usedRows) prefix() []byte { return schema.SpaceKey(r.tier.row.Id) }

func (r usedRows) key(pos uint64) []byte { return schema.PositionKey(r.tier.row.Id, pos) }

func (r usedRows) Floor(pos uint64) (keyspace.Run, *pb.Used, bool) {
	return schema.UsedRow(r.tier.tx.Batch.Floor(store.UsedKeys, r.prefix(), r.key(pos)))
}

func (r usedRows) Ceil(pos uint64) (keyspace.Run, *pb.Used, bool) {
	return schema.UsedRow(r.tier.tx.Batch.Ceil(store.UsedKeys, r.prefix(), r.key(pos)))
}

func (r usedRows) Put(run keyspace.Run, used *pb.Used) {
	r.uncache(run.From)

	// The stored value must contain the end of the run. Callers pass the same used for several
	// runs, such as both parts of a split row, so Put restores used.To afterwards.
	originalTo := used.To
	used.To = run.To
	r.tier.tx.Put(store.UsedKeys, r.key(run.From), used)
	used.To = originalTo
}

func (r usedRows) Delete(from uint64) {
	r.uncache(from)
	r.tier.tx.Batch.Delete(store.UsedKeys, r.key(from))
}

// uncache drops the row that usedAt has cached if the row starts at the given position. That is enough, because
// every change of a row writes or deletes it at its first position.
func (r usedRows) uncache(from uint64) {
	cached := r.tier.lastUsed
	if cached.tier != nil && cached.tier.row.Id == r.tier.row.Id && cached.run.From == from {
		*cached = cachedRow{}
	}
}
