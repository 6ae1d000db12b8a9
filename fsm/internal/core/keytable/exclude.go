package keytable

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/core/tally"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// An excluded key has a row in excluded_keys for ever, and leases pass over it (sift.go). Its
// position stays where it is in the other tables. Moving it to used_keys, like an alias, would
// split unused_keys into millions of runs.

const (
	// MaxExclude is the maximum number of keys in one ExcludeKeys.
	MaxExclude = 10_000
	// maxInvalid limits the invalid keys that a result names.
	maxInvalid = 10
)

// place is where a key of an ExcludeKeys lies.
type place struct {
	index uint32 // in the command
	nth   int    // the length, from 0; the key space may not have reached it yet
	pos   uint64
}

// Exclude makes sure that no later lease grants the keys. The leader has taken them out of its
// buffer.
func (t *Tables) Exclude(op *pb.ExcludeKeys) *pb.Result {
	lengths, refused := t.lengthsOf(op.Keyspace)
	switch {
	case refused != nil:
		return refused
	case len(op.Keys) > MaxExclude:
		return refusal.New(pb.Code_INVALID, "%d keys to exclude at once", len(op.Keys))
	case op.Term != t.tx.Term:
		return refusal.New(pb.Code_NOT_STOPPED, "the buffer was checked in term %d, this is term %d", op.Term, t.tx.Term)
	}

	report := &pb.Excluded{}
	places := locateAll(reachableLengths(lengths), op.Keys, report)
	for _, p := range places {
		mark, added := t.exclude(lengths, p)
		if added {
			report.Added++
		}
		if mark == schema.MaybeIssued {
			report.MaybeIssued = append(report.MaybeIssued, p.index)
		}
	}

	report.Known = uint64(len(op.Keys)) - report.Invalid - report.Added
	slices.Sort(report.MaybeIssued)
	return &pb.Result{Excluded: report}
}

// reachableLengths returns the lengths of a key space, and those to which it can still grow.
func reachableLengths(lengths []*space) []spacerow.Length {
	var all []spacerow.Length
	for _, s := range lengths {
		all = append(all, s.length())
	}
	for _, perm := range spacerow.FuturePermutations(lengths[len(lengths)-1].row) {
		all = append(all, spacerow.Length{Perm: perm})
	}
	return all
}

// locateAll returns the places of the keys in ascending order, each once. It reports the texts
// that have none.
func locateAll(lengths []spacerow.Length, keys []string, report *pb.Excluded) []place {
	shortest := lengths[0].Perm.Space().Length
	places := make([]place, 0, len(keys))
	for i, text := range keys {
		in, key := spacerow.Locate(lengths, text)
		if pos, ok := in.Perm.Position(key); ok {
			places = append(places, place{uint32(i), in.Perm.Space().Length - shortest, pos})
			continue
		}

		report.Invalid++
		if len(report.FirstInvalid) < maxInvalid {
			report.FirstInvalid = append(report.FirstInvalid, uint32(i))
		}
	}

	slices.SortFunc(places, func(a, b place) int {
		return cmp.Or(cmp.Compare(a.nth, b.nth), cmp.Compare(a.pos, b.pos), cmp.Compare(a.index, b.index))
	})
	return slices.CompactFunc(places, func(a, b place) bool { return a.nth == b.nth && a.pos == b.pos })
}

// exclude adds the row of a key, unless it has one or is an alias. An alias never becomes
// unused, so it needs none.
func (t *Tables) exclude(lengths []*space, p place) (mark schema.Exclusion, added bool) {
	first := lengths[0]
	key := schema.ExcludedKey(first.row.Id, p.nth, p.pos)
	if mark := schema.ExcludedRow(t.tx.Batch.Get(store.ExcludedKeys, key)); mark != schema.NotExcluded {
		return mark, false
	}

	mark, ahead := schema.NeverIssued, uint64(1)
	if p.nth < len(lengths) {
		s := lengths[p.nth]
		switch used := t.usedUnlessAhead(s, p.pos); {
		case used == nil:
		case used.Purpose == pb.Purpose_ALIAS || p.pos >= s.row.HighWaterMark: // a restore blocks lost aliases
			return schema.NotExcluded, false
		case s.blocklist.Blocks(s.perm.AppendKey(nil, p.pos)):
			ahead = 0
		default:
			mark, ahead = schema.MaybeIssued, 0
		}
	}

	t.tx.Batch.Add(store.ExcludedKeys, key, []byte{byte(mark)})
	tally.AddExclusions(first.tally(), p.nth, 1, ahead)
	t.closeFront() // it may have the position
	return mark, true
}

// usedUnlessAhead is usedAt, but needs no lookup above the high-water mark if there are no aliases.
func (t *Tables) usedUnlessAhead(s *space, pos uint64) *pb.Used {
	if pos >= s.row.HighWaterMark && spacerow.ClaimedAhead(s.row) == 0 {
		return nil
	}
	return t.usedAt(s, pos)
}

// exclusions returns the counts of a length's excluded keys, or nil if it has none.
func (s *space) exclusions() *pb.Exclusions { return tally.Exclusions(s.first.row.Tally, s.nth) }

// exclusionAt returns whether a position is excluded.
func (t *Tables) exclusionAt(s *space, pos uint64) schema.Exclusion {
	if s.exclusions() == nil {
		return schema.NotExcluded
	}
	return schema.ExcludedRow(t.tx.Batch.Get(store.ExcludedKeys, schema.ExcludedKey(s.first.row.Id, s.nth, pos)))
}

// eachExcluded visits the excluded positions of a run in ascending order, until visit returns
// false.
func (t *Tables) eachExcluded(s *space, run keyspace.Run, visit func(pos uint64) bool) {
	if s.exclusions() != nil {
		schema.ScanExcluded(t.tx.Batch.Scan, s.first.row.Id, s.nth, run, visit)
	}
}

// countExcluded returns the number of excluded positions in a run.
func (t *Tables) countExcluded(s *space, run keyspace.Run) (n uint64) {
	t.eachExcluded(s, run, func(uint64) bool {
		n++
		return true
	})
	return n
}

// IsExcluded reports whether a position in the nth length of a key space is excluded. id is
// that of its first length.
func IsExcluded(rows schema.Reader, id uint32, nth int, pos uint64) bool {
	_, ok := rows.Get(store.ExcludedKeys, schema.ExcludedKey(id, nth, pos))
	return ok
}
