package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// trackedTables are the large tables whose current rows affect the restored state. The rows of
// idempotency_expiry follow from those of idempotency.
var trackedTables = []store.Table{store.UsedKeys, store.Links, store.Idempotency, store.Webhooks}

// errReplanned means that a draft cannot be updated to the current plan.
var errReplanned = errors.New("the plan of the restore has changed")

// draft holds the large tables of the state after a restore job. Its rows depend only on the job, the backup
// and the state of the last update, not on earlier states. So replicas get the same rows, whenever they start.
type draft struct {
	rows *store.Draft
	job  RestoreJob

	undone  undone
	spaces  map[uint32]*draftSpace
	lost    uint64 // links that exist now, but not after the restore
	records uint64 // idempotency records
}

// draftSpace describes the rows of a key space in used_keys.
type draftSpace struct {
	mark uint64 // all positions below this one are used
	gap  uint64 // end of the backup's last row below mark; one blocked row reaches from here to mark
	used uint64 // number of positions in the rows
}

// newDraft builds the draft of a restoration that has just been planned.
func newDraft(db *store.DB, job RestoreJob, r *restoration) (_ *draft, err error) {
	d := &draft{job: job, spaces: map[uint32]*draftSpace{}}
	d.rows, err = db.NewDraft(func(put func(store.Table, []byte, []byte) error) error {
		r.put = func(t store.Table, key, value []byte) error {
			if t == store.Idempotency {
				d.records++
			}
			return put(t, key, value)
		}
		return r.copyLargeTables()
	})
	if err != nil {
		return nil, err
	}
	d.undone = r.undone
	if err := d.edit(r, (*draftEdit).addPresent); err != nil {
		return nil, errors.Join(err, d.rows.Close())
	}
	return d, nil
}

// copyLargeTables writes the rest of the backup, the idempotency records that stay, and the webhooks.
func (r *restoration) copyLargeTables() error {
	r.owners = r.check.owners
	return r.do(r.copyUsed, r.copying(store.Links, store.LinkTags), r.keepIdempotency,
		r.copying(store.LinkURLs, store.LinkExpiry, store.LinkVisits), r.putOwners, r.copying(store.Domains), r.ended, r.keeping(store.Webhooks))
}

// copyUsed writes the backup's rows of used_keys, and blocks their positions unless they are aliases.
func (r *restoration) copyUsed() error {
	for used := (&pb.Used{}); r.row.table == store.UsedKeys; {
		if err := proto.Unmarshal(r.row.value, used); err != nil {
			return err
		}
		if used.Purpose != pb.Purpose_ALIAS {
			used.Purpose = pb.Purpose_BLOCKED
		}
		if err := errors.Join(r.putRow(store.UsedKeys, r.row.key, used), r.advance()); err != nil {
			return err
		}
	}
	return nil
}

// update brings the draft from the state before to that of r. After an error the draft is unusable.
func (d *draft) update(r *restoration, before schema.Reader, changes store.Changes) error {
	if !d.fits(r) {
		return errReplanned
	}
	err := d.edit(r, func(e *draftEdit) {
		for _, key := range changes.Keys(store.UsedKeys) {
			value, ok := e.now.rows.Get(store.UsedKeys, []byte(key))
			e.usedRow([]byte(key), value, ok)
		}
		for _, key := range changes.Keys(store.Links) {
			if value, ok := before.Get(store.Links, []byte(key)); ok {
				e.removeLink([]byte(key), value)
			}
			if value, ok := e.now.rows.Get(store.Links, []byte(key)); ok {
				e.addLink([]byte(key), value)
			}
		}
		for _, key := range changes.Keys(store.Webhooks) {
			e.webhookRow([]byte(key))
		}
		for _, key := range changes.Keys(store.Idempotency) {
			e.record([]byte(key))
		}
	})
	return errors.Join(err, before.Err())
}

// fits reports whether the plan undoes the same requests as the draft, and burns at least the same positions.
func (d *draft) fits(r *restoration) bool {
	for id, has := range d.spaces {
		if !slices.ContainsFunc(r.spaces, func(s *restoredSpace) bool { return s.row.Id == id && s.row.HighWaterMark >= has.mark }) {
			return false
		}
	}
	u := r.undoes()
	return u.adopted == d.undone.adopted && u.after == d.undone.after
}

// edit burns the positions that the plan demands, calls change, and completes the counts of r.
func (d *draft) edit(r *restoration, change func(*draftEdit)) error {
	e := &draftEdit{draft: d, now: r.now, backup: d.rows.Base()}
	for _, s := range r.spaces {
		if d.spaces[s.row.Id] == nil {
			d.spaces[s.row.Id] = &draftSpace{used: s.backed}
		}
		e.burn(s.row.Id, s.row.HighWaterMark)
	}
	change(e)
	if r.now.paced == nil { // in the entry that completes the job
		e.findSpared(r)
	}
	for _, s := range r.spaces {
		s.row.Unused = schema.CountPositions(s.spared)
		s.row.Skipped = s.row.Unused
		s.row.Used = d.spaces[s.row.Id].used - s.row.Unused
		s.report.Burned = s.row.Used - s.backed
		s.report.Left = spacerow.Space(s.row).Size() - s.row.HighWaterMark + s.row.Unused
	}
	r.result.Links, r.result.LinksLost = r.backup.header.Links, d.lost
	r.undone.count = r.now.state.IdempotencyRecords - d.records
	return errors.Join(e.err, e.backup.Close(), r.now.rows.Err(), d.rows.Err())
}

// draftEdit is one round of changes to a draft. Its errors are sticky.
type draftEdit struct {
	*draft
	now    present
	backup *store.Cursor // its links and used_keys are those of the backup
	err    error
}

func (e *draftEdit) note(err error) {
	if e.err == nil {
		e.err = err
	}
}

func (e *draftEdit) ok() bool { return e.err == nil && e.rows.Err() == nil }

func (e *draftEdit) put(t store.Table, key []byte, row proto.Message) {
	value, err := schema.Marshal(row)
	e.note(err)
	e.rows.Put(t, key, value)
}

// addPresent adds what the current state contributes to used_keys and links, and decides the doubtful records.
func (e *draftEdit) addPresent() {
	e.now.rows.Scan(store.UsedKeys, nil, nil, func(key, value []byte) bool {
		e.usedRow(key, value, true)
		return e.ok()
	})
	e.now.rows.Scan(store.Links, nil, nil, func(key, value []byte) bool {
		e.addLink(key, value)
		return e.ok()
	})
	for _, key := range slices.Sorted(maps.Keys(e.undone.doubtful)) {
		e.record([]byte(key))
	}
}

// burn raises the mark of a key space. Below it, there are only the backup's rows and blocked rows between them.
func (e *draftEdit) burn(id uint32, mark uint64) {
	s := e.spaces[id]
	if mark == s.mark {
		return
	}
	blockUpTo := func(to uint64) {
		if to > s.gap {
			e.setUsed(schema.PositionKey(id, s.gap), &pb.Used{
				To: to, Purpose: pb.Purpose_BLOCKED, Node: e.job.Leader, Term: e.job.Term, Index: e.job.Index, Time: e.job.Time})
		}
	}
	e.rows.Scan(store.UsedKeys, schema.PositionKey(id, s.mark), schema.PositionKey(id, mark), func(key, value []byte) bool {
		if _, backed := e.backup.Get(store.UsedKeys, key); backed {
			run := e.runOf(key, value)
			blockUpTo(run.From)
			s.gap = run.To
		} else {
			e.setUsed(key, nil)
		}
		return e.ok() && e.now.step()
	})
	blockUpTo(mark)
	s.mark = mark
}

func (e *draftEdit) runOf(key, value []byte) keyspace.Run {
	row := &pb.Used{}
	e.note(proto.Unmarshal(value, row))
	return keyspace.Run{From: binary.BigEndian.Uint64(key[4:]), To: row.To}
}

// setUsed writes a row of used_keys, or deletes it if row is nil.
func (e *draftEdit) setUsed(key []byte, row *pb.Used) {
	s := e.spaces[binary.BigEndian.Uint32(key)]
	if old, had := e.rows.Delete(store.UsedKeys, key); had {
		s.used -= e.runOf(key, old).Len()
	}
	if row != nil {
		s.used += row.To - binary.BigEndian.Uint64(key[4:])
		e.put(store.UsedKeys, key, row)
	}
}

// usedRow follows a current row of used_keys. Above the mark, a position that only this cluster uses is blocked.
func (e *draftEdit) usedRow(key, value []byte, exists bool) {
	if e.undone.adopted { // the row is of another permutation, and the restore is refused unless it goes away
		return
	}
	if s := e.spaces[binary.BigEndian.Uint32(key)]; s == nil {
		e.note(errNoSuchSpace(binary.BigEndian.Uint32(key)))
		return
	} else if binary.BigEndian.Uint64(key[4:]) < s.mark {
		return
	}
	if _, backed := e.backup.Get(store.UsedKeys, key); backed {
		return
	}
	var row *pb.Used
	if exists {
		row = &pb.Used{}
		e.note(proto.Unmarshal(value, row))
		row.Purpose = pb.Purpose_BLOCKED
	}
	e.setUsed(key, row)
}

// compareLink looks up a current row of links in the backup. It returns the link if the restore removes it.
func (e *draftEdit) compareLink(key, value []byte) (lost *pb.Link, backed bool) {
	theirs, backed := e.backup.Get(store.Links, key)
	if backed && (bytes.Equal(theirs, value) || e.liveLink(theirs) != nil) {
		return nil, true
	}
	return e.liveLink(value), backed
}

// liveLink decodes a row of links. It returns nil for a tombstone.
func (e *draftEdit) liveLink(value []byte) *pb.Link {
	link := &pb.Link{}
	if e.note(proto.Unmarshal(value, link)); link.DeletedAt != 0 {
		return nil
	}
	return link
}

// addLink follows a current row of links. A link that only this cluster has leaves a tombstone.
func (e *draftEdit) addLink(key, value []byte) {
	lost, backed := e.compareLink(key, value)
	if lost != nil {
		e.lost++
	}
	switch {
	case backed:
	case lost != nil:
		e.put(store.Links, key, &pb.Link{CreatedAt: lost.CreatedAt, DeletedAt: max(e.job.Time, lost.CreatedAt, 1), Alias: lost.Alias})
	default:
		e.rows.Put(store.Links, key, value)
	}
}

// removeLink undoes addLink.
func (e *draftEdit) removeLink(key, value []byte) {
	lost, backed := e.compareLink(key, value)
	if lost != nil {
		e.lost--
	}
	if !backed {
		e.rows.Delete(store.Links, key)
	}
}

// record follows the current idempotency record with this key.
func (e *draftEdit) record(key []byte) {
	record := &pb.IdempotencyRecord{}
	if old, had := e.rows.Delete(store.Idempotency, key); had {
		e.note(proto.Unmarshal(old, record))
		e.rows.Delete(store.IdempotencyExpiry, schema.TimeKey(record.ExpiresAt, key))
		e.records--
	}
	value, ok := e.now.rows.Get(store.Idempotency, key)
	if !ok {
		return
	}
	e.note(proto.Unmarshal(value, record))
	drop, err := e.undone.has(key, record)
	if e.note(err); !drop {
		e.rows.Put(store.Idempotency, key, value)
		e.rows.Put(store.IdempotencyExpiry, schema.TimeKey(record.ExpiresAt, key), nil)
		e.records++
	}
}

// webhookRow follows a current row of webhooks.
func (e *draftEdit) webhookRow(key []byte) {
	if value, ok := e.now.rows.Get(store.Webhooks, key); ok {
		e.rows.Put(store.Webhooks, key, value)
	} else {
		e.rows.Delete(store.Webhooks, key)
	}
}
