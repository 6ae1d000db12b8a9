package restore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/admin/backup"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/store"
)

// errReplanned means that a draft cannot be updated to the current plan.
var errReplanned = errors.New("the plan of the restore has changed")

// draft is the new state that a restore is building beside the current state. A replica updates its draft
// repeatedly while the cluster keeps working. After each update, the draft has the same rows as if it had been
// built from scratch, from the restore job, the backup and the cluster's current state. So all replicas end up with
// the same rows, no matter when each began its draft.
type draft struct {
	rows *store.Draft

	undone    undone
	holds     bool                    // see plan.keepsLeases
	burned    map[uint32]*burnedSpace // by id
	lost      uint64                  // links that exist now, but not after the restore
	undeleted uint64                  // links that are deleted now, but exist after the restore
	records   uint64                  // idempotency records

	excluded    map[tierID]uint64 // numbers of rows in excluded_keys
	keepsVisits bool              // see keepVisits; an upgrade during the restore changes it
}

// putFunc writes a row of a new state.
type putFunc = func(t store.Table, key, value []byte) error

// filler writes the first rows of a draft, in ascending order of table and key.
type filler struct {
	*draft
	*plan
	put putFunc
}

// newDraft reads the rest of the backup, and merges the current state into it.
func newDraft(db *store.DB, p *plan) (_ *draft, err error) {
	d := &draft{
		undone:   p.selectUndone(),
		holds:    p.keepsLeases(),
		burned:   map[uint32]*burnedSpace{},
		excluded: map[tierID]uint64{},

		keepsVisits: p.now.uses(cmdset.KeptVisits),
	}

	d.rows, err = db.NewDraft(func(put putFunc) error {
		f := &filler{d, p, put}
		for _, t := range schema.Tables() {
			if fill := ruleFor(t).fill; fill != nil {
				if err := fill(f, t); err != nil {
					return err
				}
			}
		}
		if p.row.table != 0 {
			return fmt.Errorf("%w: a row of %s out of place", backup.ErrInvalid, p.row.table)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	d.passExclusions(p)
	if err := d.change(p, (*edit).addCurrent); err != nil {
		return nil, errors.Join(err, d.rows.Close())
	}

	return d, nil
}

func (f *filler) putRow(t store.Table, key []byte, row proto.Message) error {
	value, err := schema.Marshal(row)
	if err != nil {
		return err
	}
	return f.put(t, key, value)
}

func copyTable(from schema.Reader, t store.Table, put putFunc) (err error) {
	from.Scan(t, nil, nil, func(key, value []byte) bool {
		err = put(t, key, value)
		return err == nil
	})
	return errors.Join(err, from.Err())
}

// addCurrent merges the current used_keys and links into those of the backup, and decides the
// doubtful records.
func (e *edit) addCurrent() {
	e.now.rows.Scan(store.UsedKeys, nil, nil, func(key, value []byte) bool {
		e.mergeUsed(key, value, true)
		e.holdLease(key, value, true)
		return e.ok()
	})
	e.now.rows.Scan(store.Links, nil, nil, func(key, value []byte) bool {
		e.addLink(key, value)
		return e.ok()
	})
	for _, key := range slices.Sorted(maps.Keys(e.undone.doubtful)) {
		e.followRecord(store.Idempotency, []byte(key))
	}
}

// update brings the draft from the given earlier state to the state of p. After an error the draft is unusable.
func (d *draft) update(p *plan, before schema.Reader, changes store.Changes) error {
	// The burn limits depend on the excluded keys, so those come first.
	first := &edit{draft: d, plan: p}
	for _, key := range changes.Keys(store.ExcludedKeys) {
		first.followExcluded(store.ExcludedKeys, []byte(key))
	}
	d.passExclusions(p)

	if !d.fits(p) {
		return errReplanned
	}

	err := d.change(p, func(e *edit) {
		e.before = before
		for _, t := range followedTables() {
			follow := ruleFor(t).follow
			for _, key := range changes.Keys(t) {
				follow(e, t, []byte(key))
			}
		}
	})

	return errors.Join(err, before.Err())
}

// fits reports whether the plan undoes and keeps the same as the draft, and burns at least the
// same positions.
func (d *draft) fits(p *plan) bool {
	for id, has := range d.burned {
		if !slices.ContainsFunc(p.spaces, func(s *plannedSpace) bool {
			return s.row.Id == id && s.row.HighWaterMark >= has.burnLimit
		}) {
			return false
		}
	}
	if d.keepsVisits != p.now.uses(cmdset.KeptVisits) {
		return false
	}

	u := p.selectUndone()
	return u.adopted == d.undone.adopted && u.after == d.undone.after && p.keepsLeases() == d.holds
}

// change burns the positions that the plan demands, calls merge, and completes the counts of
// the plan.
func (d *draft) change(p *plan, merge func(*edit)) error {
	e := &edit{draft: d, plan: p, base: d.rows.Base()}
	for _, s := range p.spaces {
		e.burn(s)
	}

	merge(e)
	if !p.now.inBackground() {
		e.findSpared()
	}

	for _, s := range p.spaces {
		s.count(d.burned[s.row.Id].used)
	}

	p.result.Links, p.result.LinksLost = p.backup.Header.Links, d.lost
	if p.now.uses(cmdset.Erasure) {
		p.result.LinksUndeleted = d.undeleted
	}
	return errors.Join(e.err, e.base.Close(), p.now.rows.Err(), d.rows.Err())
}

// finish takes the last step of every rule. Afterwards the draft cannot be updated.
func (d *draft) finish(p *plan) error {
	e := &edit{draft: d, plan: p}
	for _, t := range schema.Tables() {
		if finish := ruleFor(t).finish; finish != nil {
			finish(e, t)
		}
	}
	return errors.Join(e.err, p.now.rows.Err(), d.rows.Err())
}

// edit is one round of changes to a draft. Its errors are sticky.
type edit struct {
	*draft
	*plan
	base   *store.Cursor // the draft as it was filled: its links and used_keys are those of the backup
	before schema.Reader // the state that the draft has followed so far
	err    error
}

func (e *edit) note(err error) { e.err = cmp.Or(e.err, err) }

func (e *edit) ok() bool { return e.err == nil && e.rows.Err() == nil }

func (e *edit) put(t store.Table, key []byte, row proto.Message) {
	value, err := schema.Marshal(row)
	e.note(err)
	e.rows.Put(t, key, value)
}
