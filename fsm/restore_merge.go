package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// restoration merges the current state with the staged backup. It reads both in key order and runs twice: the
// first run checks the backup, makes the decisions and counts, the second run writes the new state. A job
// uses the same steps to build its draft.
type restoration struct {
	m      *Machine // nil while a draft is built
	now    present
	parts  uint64
	floors burn.Floors
	grow   bool
	jumps  bool
	ahead  bool // the backup contains entries that this cluster's log does not have
	put    func(t store.Table, key, value []byte) error

	nextKeyspace uint32 // id of the next new key space

	spaces  []*restoredSpace // ordered by id; nil until the plan has been made
	counted bool             // the rows of spaces contain the number of used positions
	owners  map[string]uint64
	domains map[string]bool // those of the backup; the first run collects them
	result  *pb.Restored
	refused *pb.Result

	undone undone
	backup *backupReader
	check  *backupCheck // nil in the second run
	row    backupRow    // current row of the backup
}

type backupRow struct {
	table      store.Table // 0 after the last row
	key, value []byte
}

func newRestoration(now present, op *pb.RestoreBackup) *restoration {
	return &restoration{now: now, parts: op.Parts, floors: burn.Floors{Others: op.Floor, Named: op.Floors, Auto: op.AutoFloor}, grow: op.Grow, jumps: op.Jumps,
		result: &pb.Restored{}, put: discardRow, domains: map[string]bool{}}
}

func discardRow(store.Table, []byte, []byte) error { return nil }

// planRestore reads the start of the backup and makes the plan.
func planRestore(now present, op *pb.RestoreBackup) (*restoration, error) {
	r := newRestoration(now, op)
	return r, errors.Join(r.open(), now.rows.Err())
}

func (r *restoration) run(put func(t store.Table, key, value []byte) error) error {
	r.put = put
	return r.do(r.open, r.putKeyspaces, r.mergeUsed, r.mergeLinks, r.copying(store.LinkTags),
		r.keepNodes, r.keeping(store.Sessions, store.Requests), r.keepIdempotency, r.keepJobs, r.putState, r.keeping(store.Tokens),
		r.copying(store.LinkURLs, store.LinkExpiry, store.LinkVisits), r.putOwners, r.mergeDomains, r.ended, r.keeping(store.Webhooks))
}

// open reads the backup up to the end of its key spaces.
func (r *restoration) open() (err error) {
	if r.backup, err = openBackup(&stagedReader{rows: r.now.rows, parts: r.parts}); err != nil {
		return err
	}
	first := r.spaces == nil
	if r.check = nil; first {
		r.check = newBackupCheck(r.backup.header)
	}
	return r.do(r.advance, func() error { return r.readKeyspaces(first) })
}

// do runs steps until one fails or refuses the restore.
func (r *restoration) do(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil || r.refused != nil {
			return err
		}
	}
	return nil
}

// advance reads the next row of the backup.
func (r *restoration) advance() (err error) {
	r.row.table, r.row.key, r.row.value, err = r.backup.next()
	switch {
	case err == io.EOF && r.check != nil:
		return r.check.end()
	case err == io.EOF:
		return nil
	case err == nil && r.check != nil:
		if r.row.table == store.Domains {
			r.domains[string(r.row.key)] = true
		}
		return r.check.row(r.row.table, r.row.key, r.row.value)
	}
	return err
}

func (r *restoration) ended() error {
	if r.row.table != 0 {
		return fmt.Errorf("%w: a row of %s out of place", ErrBackup, r.row.table)
	}
	return nil
}

// putRow encodes and writes a row.
func (r *restoration) putRow(t store.Table, key []byte, row proto.Message) error {
	value, err := schema.Marshal(row)
	if err != nil {
		return err
	}
	return r.put(t, key, value)
}

// readKeyspaces reads the backup's key spaces. The first run makes the plan from them.
func (r *restoration) readKeyspaces(first bool) error {
	var backup []*pb.Keyspace
	for r.row.table == store.Keyspaces {
		row := &pb.Keyspace{}
		if err := proto.Unmarshal(r.row.value, row); err != nil {
			return err
		}
		backup = append(backup, row)
		if err := r.advance(); err != nil {
			return err
		}
	}
	if first {
		r.plan(backup)
		for _, s := range r.spaces {
			s.backed = find(backup, s.row.Id).GetUsed()
		}
	}
	return nil
}

// putKeyspaces writes the rows of the key spaces. In the first run they lack the counts.
func (r *restoration) putKeyspaces() error {
	for _, s := range r.spaces {
		if err := r.putRow(store.Keyspaces, schema.SpaceKey(s.row.Id), s.row); err != nil {
			return err
		}
	}
	return nil
}

// merged is a row that exists in the backup, in the current state, or in both. The value of the side that
// lacks it is nil. The slices are only valid during the visit.
type merged struct{ key, backup, present []byte }

// merge visits the rows of a table from both sides in key order.
func (r *restoration) merge(t store.Table, visit func(row merged) error) error {
	var failed error
	// backupUpTo visits the backup's rows below key, or all remaining ones if key is nil.
	backupUpTo := func(key []byte) {
		for failed == nil && r.row.table == t && (key == nil || bytes.Compare(r.row.key, key) < 0) {
			failed = visit(merged{key: r.row.key, backup: r.row.value})
			if failed == nil {
				failed = r.advance()
			}
		}
	}
	r.now.rows.Scan(t, nil, nil, func(key, value []byte) bool {
		if backupUpTo(key); failed != nil {
			return false
		}
		row := merged{key: key, present: value}
		both := r.row.table == t && bytes.Equal(r.row.key, key)
		if both {
			row.backup = r.row.value
		}
		if failed = visit(row); failed == nil && both {
			failed = r.advance()
		}
		return failed == nil
	})
	backupUpTo(nil)
	return errors.Join(failed, r.now.rows.Err())
}

// mergeLinks writes the backup's links, and tombstones for links that only this cluster has.
func (r *restoration) mergeLinks() error {
	r.result.Links, r.result.LinksLost, r.owners = 0, 0, map[string]uint64{}
	return r.merge(store.Links, func(row merged) error {
		backup, present := &pb.Link{DeletedAt: 1}, &pb.Link{DeletedAt: 1}
		if err := errors.Join(proto.Unmarshal(row.backup, backup), proto.Unmarshal(row.present, present)); err != nil {
			return err
		}
		live := row.backup != nil && backup.DeletedAt == 0
		lost := row.present != nil && present.DeletedAt == 0 && !live
		if live {
			r.result.Links++
			r.owners[backup.Owner]++
		}
		if lost {
			r.result.LinksLost++
		}
		switch {
		case row.backup != nil:
			return r.put(store.Links, row.key, row.backup)
		case lost:
			return r.putRow(store.Links, row.key, r.m.tombstone(present))
		}
		return r.put(store.Links, row.key, row.present)
	})
}

// copying returns a step that writes the backup's rows of the tables.
func (r *restoration) copying(tables ...store.Table) func() error {
	return func() error {
		for slices.Contains(tables, r.row.table) {
			if err := errors.Join(r.put(r.row.table, r.row.key, r.row.value), r.advance()); err != nil {
				return err
			}
		}
		return nil
	}
}

// putOwners writes the number of links of each owner after the restore.
func (r *restoration) putOwners() error {
	for _, owner := range slices.Sorted(maps.Keys(r.owners)) {
		if owner != "" {
			if err := r.putRow(store.Owners, []byte(owner), &pb.Owner{Links: r.owners[owner]}); err != nil {
				return err
			}
		}
	}
	return nil
}

// keeping returns a step that writes the current rows of the tables.
func (r *restoration) keeping(tables ...store.Table) func() error {
	return func() (failed error) {
		for _, t := range tables {
			r.now.rows.Scan(t, nil, nil, func(key, value []byte) bool {
				failed = errors.Join(failed, r.put(t, key, value))
				return failed == nil
			})
		}
		return errors.Join(failed, r.now.rows.Err())
	}
}

func (r *restoration) keepJobs() error {
	if len(r.m.jobs) == 0 {
		return nil
	}
	return r.putRow(store.Meta, jobsRow, &pb.RestoreJobs{Jobs: r.m.jobs})
}

// keepNodes writes the current nodes, and bars those that the backup bars and this cluster does not know.
func (r *restoration) keepNodes() error {
	rows := map[string][]byte{}
	for _, id := range r.backup.header.Barred {
		row, err := schema.Marshal(&pb.Node{Id: id, Removed: true, Barred: true})
		if err != nil {
			return err
		}
		rows[id] = row
	}
	r.now.rows.Scan(store.Nodes, nil, nil, func(key, value []byte) bool {
		rows[string(key)] = bytes.Clone(value)
		return true
	})
	failed := r.now.rows.Err()
	for _, id := range slices.Sorted(maps.Keys(rows)) {
		failed = errors.Join(failed, r.put(store.Nodes, []byte(id), rows[id]))
	}
	return failed
}

func (r *restoration) putState() error {
	state, h := proto.CloneOf(r.m.tx.State), r.backup.header
	if !r.m.tx.Uses(cmdset.ClockCorrection) { // from version 3 on, the clock of the backup's cluster is ignored
		state.Clock = max(state.Clock, h.Clock)
	}
	state.NextLease = max(state.NextLease, h.NextLease)
	state.NextKeyspace = r.nextKeyspace
	state.Links, state.DomainLinks = r.result.Links, h.DomainLinks
	state.IdempotencyRecords -= r.undone.count
	if (r.result.Adopted || r.ahead) && cmdset.Of(state) >= cmdset.Recoveries {
		lostlog.Record(&r.m.tx, state, h.Recoveries, r.jumps, r.floors.Auto)
	}
	if cmdset.Of(state) >= cmdset.LazyURLIndex {
		state.UrlsIndexed, state.IndexUrlsFrom = h.UrlsIndexed || h.Version < cmdset.LazyURLIndex, h.IndexUrlsFrom
	}
	return r.putRow(store.Meta, schema.StateKey, state)
}
