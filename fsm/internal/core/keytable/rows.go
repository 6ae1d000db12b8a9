package keytable

import (
	"encoding/binary"
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// unused returns the table unused_keys of one key space.
func (t *Tables) unused(s *space) keyspace.Set {
	t.closeFront()
	return keyspace.NewSet(unusedRows{t.tx.Batch, store.UnusedKeys, s.row.Id})
}

// skipped returns the table skipped_keys of one key space: the positions that jumps have passed
// and that were never leased. Aliases may have been claimed among them.
func (t *Tables) skipped(s *space) keyspace.Set {
	return keyspace.NewSet(unusedRows{t.tx.Batch, store.SkippedKeys, s.row.Id})
}

// used returns the table used_keys of one key space.
func (t *Tables) used(s *space) keyspace.Table[*pb.Used] {
	return keyspace.NewTable(t.usedRows(s))
}

func (t *Tables) usedRows(s *space) keyspace.Rows[*pb.Used] {
	return usedRows{t, s.row.Id}
}

// newUsed returns a row of used_keys that names the current entry.
func (t *Tables) newUsed(purpose pb.Purpose) *pb.Used {
	return &pb.Used{Purpose: purpose, Node: t.tx.Node, Term: t.tx.Term, Index: t.tx.Index, Time: t.tx.State.Clock}
}

// expect stops the machine if ok is false: the key tables contradict each other, and
// continuing could issue a key twice.
func (t *Tables) expect(ok bool, s *space, run keyspace.Run, found string) {
	if !ok {
		t.tx.Fail(fmt.Errorf("%w: positions %d to %d of %q are %s", schema.ErrDamaged, run.From, run.To-1, s.row.Name, found))
	}
}

// unusedRows implements the rows of a keyspace.Set in the store.
type unusedRows struct {
	batch *store.Batch
	table store.Table
	space uint32
}

func (r unusedRows) Floor(pos uint64) (keyspace.Run, struct{}, bool) {
	return schema.UnusedRow(r.batch.Floor(r.table, schema.SpaceKey(r.space), schema.PositionKey(r.space, pos)))
}

func (r unusedRows) Ceil(pos uint64) (keyspace.Run, struct{}, bool) {
	return schema.UnusedRow(r.batch.Ceil(r.table, schema.SpaceKey(r.space), schema.PositionKey(r.space, pos)))
}

func (r unusedRows) Put(run keyspace.Run, _ struct{}) {
	r.batch.Put(r.table, schema.PositionKey(r.space, run.From), binary.BigEndian.AppendUint64(nil, run.To))
}

func (r unusedRows) Delete(from uint64) {
	r.batch.Delete(r.table, schema.PositionKey(r.space, from))
}

// usedRows implements the rows of a keyspace.Table in the store.
type usedRows struct {
	t     *Tables
	space uint32
}

func (r usedRows) Floor(pos uint64) (keyspace.Run, *pb.Used, bool) {
	return schema.UsedRow(r.t.tx.Batch.Floor(store.UsedKeys, schema.SpaceKey(r.space), schema.PositionKey(r.space, pos)))
}

func (r usedRows) Ceil(pos uint64) (keyspace.Run, *pb.Used, bool) {
	return schema.UsedRow(r.t.tx.Batch.Ceil(store.UsedKeys, schema.SpaceKey(r.space), schema.PositionKey(r.space, pos)))
}

func (r usedRows) Put(run keyspace.Run, used *pb.Used) {
	r.forgetLease(run.From)
	to := used.To // both parts of a split row share their value
	used.To = run.To
	r.t.tx.Put(store.UsedKeys, schema.PositionKey(r.space, run.From), used)
	used.To = to
}

func (r usedRows) Delete(from uint64) {
	r.forgetLease(from)
	r.t.tx.Batch.Delete(store.UsedKeys, schema.PositionKey(r.space, from))
}

// forgetLease drops the cached lease row if it starts at from: every change of a row writes or
// deletes it at its first position.
func (r usedRows) forgetLease(from uint64) {
	if last := &r.t.lastLease; last.space != nil && last.space.row.Id == r.space && last.run.From == from {
		*last = leaseRow{}
	}
}
