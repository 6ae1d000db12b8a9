package restore

import (
	"bytes"
	"errors"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/core/tally"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// An exclusion is a key that an admin has told the cluster never to issue. A restore keeps the exclusions of both the
// cluster and the backup. If both exclude the same key, the cluster's row wins.
//
// An exclusion is stored as the key's position (its number in the key space). If a restore replaced the cluster's key
// spaces with different ones from the backup, that position would stand for another key. So a cluster that has
// exclusions refuses such a restore.

// tierID identifies a tier (the keys of one length) as the rows of excluded_keys do.
type tierID struct {
	first uint32
	nth   int
}

// maxTiers is more than the number of tiers that a key space can have.
const maxTiers = 64

// countExclusion counts a new row of excluded_keys.
func (d *draft) countExclusion(key []byte) {
	first, nth, _ := schema.SplitExcludedKey(key)
	d.excluded[tierID{first, nth}]++
}

// fillExcluded writes the rows of both sides in ascending order.
func (f *filler) fillExcluded(t store.Table) error {
	put := func(t store.Table, key, value []byte) error {
		f.countExclusion(key)
		return f.put(t, key, value)
	}

	err := copyTable(f.now.rows, t, func(t store.Table, key, value []byte) error {
		for f.row.table == t && bytes.Compare(f.row.key, key) < 0 {
			if err := errors.Join(put(t, f.row.key, f.row.value), f.advance()); err != nil {
				return err
			}
		}
		if f.row.table == t && bytes.Equal(f.row.key, key) {
			if err := f.advance(); err != nil {
				return err
			}
		}
		return put(t, key, value)
	})
	if err != nil {
		return err
	}
	return f.eachBackupRow(t, func(key, value []byte) error { return put(t, key, value) })
}

// followExcluded adds a row. None is ever deleted.
func (e *edit) followExcluded(t store.Table, key []byte) {
	value, ok := e.now.rows.Get(t, key)
	if !ok {
		return
	}
	if _, had := e.rows.Put(t, key, value); !had {
		e.countExclusion(key)
	}
}

// passExclusions refines the restore's plan p, by taking into account where the excluded keys lie. An excluded key is
// a key that an admin has told the cluster never to issue.
//
// Keys may have been issued after the backup, so the plan estimates which position (key number) the cluster had
// reached. The cluster skips excluded keys, so they affect that estimate: issuing 100 keys uses 110 positions if 10
// excluded keys lie among them. The first version of p knew only how many keys are excluded, from the backup's
// header. By now their positions are known, so passExclusions computes p again.
func (d *draft) passExclusions(p *plan) {
	if p.exclusions != nil || len(d.excluded) == 0 || !p.now.uses(cmdset.PassedKeys) {
		return
	}
	p.exclusions = d.rows.Scan

	exact := *p
	exact.spaces = nil
	exact.result = &pb.Restored{}
	exact.decide(p.backed)

	// It is too late to refuse. A refusal needs two key spaces that would grow into the same form.
	if exact.refused == nil {
		*p = exact
	}
}

// hasExclusions reports whether this cluster has excluded any key.
func (c current) hasExclusions() bool {
	return slices.ContainsFunc(c.spaces, func(row *pb.Keyspace) bool { return len(row.Tally.GetExclusions()) > 0 })
}

// raiseExclusions makes the planned row of a key space count at least the exclusions that the
// backup has, so that the margin covers them. finishTallies replaces the counts.
func raiseExclusions(row, backed *pb.Keyspace) {
	for nth, theirs := range backed.GetTally().GetExclusions() {
		if own := tally.Exclusions(row.Tally, nth).GetRows(); row.Tally != nil && theirs.Rows > own {
			tally.AddExclusions(row.Tally, nth, theirs.Rows-own, 0)
		}
	}
}

// finishTallies completes the tallies in the planned rows.
func (e *edit) finishTallies() {
	if !e.now.uses(cmdset.Tallies) {
		return
	}

	planned := map[string][]*plannedSpace{}
	for _, s := range e.spaces {
		planned[s.row.Name] = append(planned[s.row.Name], s)
	}
	for name, tiers := range planned {
		after := make([]*pb.Keyspace, len(tiers))
		for i, s := range tiers {
			after[i] = s.row
		}
		after[0].Tally = tally.AfterRestore(e.tiersBefore(name), after, e.now.state.Clock)
		e.recountExclusions(tiers)
	}
}

// tiersBefore returns the tiers of a key space as they were before the restore. They come from the backup if
// this cluster lacks the key space or adopts the backup's key spaces.
func (e *edit) tiersBefore(name string) []*pb.Keyspace {
	isOther := func(row *pb.Keyspace) bool { return row.Name != name }
	own := slices.DeleteFunc(slices.Clone(e.now.spaces), isOther)
	if len(own) > 0 && !e.replacesSpaces() {
		return own
	}
	return slices.DeleteFunc(slices.Clone(e.backup.Header.Keyspaces), isOther)
}

// recountExclusions counts the exclusions of a key space in its tally.
func (e *edit) recountExclusions(tiers []*plannedSpace) {
	first := tiers[0].row
	for nth := range maxTiers {
		id := tierID{first.Id, nth}
		rows := e.excluded[id]
		if rows == 0 {
			continue
		}

		ahead := rows
		if nth < len(tiers) {
			ahead -= e.countExcluded(id, keyspace.Run{To: tiers[nth].row.HighWaterMark})
			ahead -= e.countClaimed(id, tiers[nth].row, ahead)
			for _, run := range tiers[nth].spared {
				ahead += e.countExcluded(id, run)
			}
		}
		tally.AddExclusions(first.Tally, nth, rows, ahead)
	}
}

// countClaimed counts the excluded keys (keys that an admin has barred from being issued) that are also aliases (keys
// that users chose for their links). For example, the cluster may have excluded a key that is an alias in the backup.
// Such a key already counts as used, so the caller must not count it a second time.
//
// The count covers one key length, which row describes, and only the keys that the cluster has not reached yet: the
// positions (key numbers) from row.HighWaterMark on. The last argument is the number of excluded keys in that range.
//
// Clients' writes wait during the count, so it must be quick. countClaimed scans either excluded_keys or used_keys,
// whichever has fewer rows in the range, and looks up each key in the other table.
func (e *edit) countClaimed(id tierID, row *pb.Keyspace, excluded uint64) (n uint64) {
	count := func(t store.Table, key []byte) bool {
		if _, ok := e.rows.Get(t, key); ok {
			n++
		}
		return e.ok()
	}

	above := keyspace.Run{From: row.HighWaterMark, To: spacerow.Space(row).Size()}
	if excluded < spacerow.ClaimedAhead(row) {
		schema.ScanExcluded(e.rows.Scan, id.first, id.nth, above, func(pos uint64) bool {
			return count(store.UsedKeys, schema.PositionKey(row.Id, pos))
		})
		return n
	}

	e.rows.Scan(store.UsedKeys, schema.PositionKey(row.Id, above.From), schema.SpaceKey(row.Id+1), func(key, value []byte) bool {
		return count(store.ExcludedKeys, schema.ExcludedKey(id.first, id.nth, e.runOf(key, value).From))
	})
	return n
}

func (e *edit) countExcluded(id tierID, run keyspace.Run) (n uint64) {
	schema.ScanExcluded(e.rows.Scan, id.first, id.nth, run, func(uint64) bool {
		n++
		return true
	})
	return n
}
