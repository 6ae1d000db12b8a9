package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// A lease sifts its positions if some must not be issued, because they are excluded or have a
// blocked word. It moves whole runs to used_keys, but grants only the other positions. Buffers,
// receipts, codes and replayed answers all come from the grants, so none of them has to know
// about exclusions.

const (
	// maxPassed limits the positions that one lease passes over, because it reads a row for
	// each excluded one.
	maxPassed = 100_000
	// siftStep is the number of keys that a sieve encodes at a time.
	siftStep = 4096
)

// sifts reports whether the leases of a length must sift their positions.
func (t *Tables) sifts(s *space) bool {
	return t.tx.Uses(cmdset.Exclusions) && (s.blocklist != nil || s.exclusions() != nil)
}

// moveSifted is moveToUsed for a length that sifts. It goes on until count positions are
// granted, the length has none left, or it reaches a limit of one command.
func (t *Tables) moveSifted(s *space, count uint64, row *pb.Used) (m moved) {
	sieve := sieve{tables: t, space: s, missing: count, patience: maxPassed}
	for !sieve.isDone() {
		run, ok := t.nextUnused(s, sieve.missing)
		if !ok || len(m.runs) == MaxLeaseRuns && m.runs[len(m.runs)-1].To != run.From {
			break
		}

		run.To = sieve.sift(run)
		t.expect(t.unused(s).Remove(run), s, run, "leased, but were not unused")
		m.skipped = append(m.skipped, t.advancePast(s, run)...)
		m.runs = appendRun(m.runs, run)
	}

	m.runs, m.granted, m.spans = joinRuns(m.runs), joinRuns(sieve.granted), joinRuns(sieve.spans)
	for _, run := range m.runs {
		t.expect(t.used(s).Insert(run, row), s, run, "unused, and used too")
	}
	s.countPassed(sieve.excluded, sieve.blocked)
	return m
}

// nextUnused returns the unused run at which a lease continues. Like takeUnused, it generates
// positions if there are none above the cursor, and wraps around at the end of the length.
func (t *Tables) nextUnused(s *space, missing uint64) (_ keyspace.Run, ok bool) {
	for t.tx.Err() == nil {
		for run := range t.unused(s).From(s.row.Cursor) {
			return run, true
		}

		switch {
		case s.row.HighWaterMark < s.perm.Size():
			t.generateSome(s, max(missing, GenerateAhead(s.perm.Size())))
		case s.row.Cursor > 0:
			s.row.Cursor, s.row.Reached = 0, 0
		default:
			return keyspace.Run{}, false
		}
	}
	return keyspace.Run{}, false
}

// keysLeft returns how many free positions of a length a lease can grant. The number is exact
// if it is below enough.
func (t *Tables) keysLeft(s *space, enough uint64) uint64 {
	size := s.perm.Size()
	free := size - s.row.Used
	left := free - min(free, s.exclusions().GetAhead())
	if s.blocklist == nil || left >= enough+size/10 { // words block at most a tenth of the keys
		return left
	}

	sieve := sieve{tables: t, space: s, missing: enough, patience: size}
	for run := range t.unused(s).From(0) {
		sieve.sift(run)
		if sieve.isDone() {
			break
		}
	}
	for from := s.row.HighWaterMark; from < size && !sieve.isDone(); from += siftStep {
		for _, run := range t.used(s).Gaps(keyspace.Run{From: from, To: min(from+siftStep, size)}) {
			sieve.sift(run)
		}
	}
	return enough - sieve.missing
}

// sieve collects the positions that may be issued. It only reads the tables.
type sieve struct {
	tables   *Tables
	space    *space
	missing  uint64 // positions that it has yet to grant
	patience uint64 // positions that it may pass over in all

	granted, spans    []keyspace.Run // as in moved
	excluded, blocked uint64         // positions that it has passed over
	keys              []byte         // scratch
}

func (v *sieve) isDone() bool { return v.missing == 0 || v.excluded+v.blocked >= v.patience }

// sift looks at the positions of a run in ascending order until the sieve is done. It returns
// the first position that it has not looked at.
func (v *sieve) sift(run keyspace.Run) (end uint64) {
	end = run.From
	v.tables.eachExcluded(v.space, run, func(excluded uint64) bool {
		end = v.siftWords(keyspace.Run{From: end, To: excluded})
		if !v.isDone() {
			v.excluded++
			end++
		}
		return !v.isDone()
	})
	return v.siftWords(keyspace.Run{From: end, To: run.To})
}

// siftWords is sift for a run without excluded positions.
func (v *sieve) siftWords(run keyspace.Run) (end uint64) {
	for end = run.From; end < run.To && !v.isDone(); {
		count := min(run.To-end, v.missing)
		if v.space.blocklist == nil {
			v.grant(end, count)
			return end + count
		}

		size := v.space.perm.Space().KeyLength()
		v.keys = v.space.perm.AppendKeys(v.keys[:0], end, min(count, siftStep))
		for keys := v.keys; len(keys) > 0 && !v.isDone(); keys = keys[size:] {
			if v.space.blocklist.Blocks(keys[:size]) {
				v.blocked++
				v.spans = appendRun(v.spans, keyspace.Run{From: end, To: end + 1})
			} else {
				v.grant(end, 1)
			}
			end++
		}
	}
	return end
}

func (v *sieve) grant(from, count uint64) {
	run := keyspace.Run{From: from, To: from + count}
	v.granted, v.spans = appendRun(v.granted, run), appendRun(v.spans, run)
	v.missing -= count
}

// appendRun appends a run, or extends the last one if the two touch.
func appendRun(runs []keyspace.Run, run keyspace.Run) []keyspace.Run {
	if n := len(runs); n > 0 && runs[n-1].To == run.From {
		runs[n-1].To = run.To
		return runs
	}
	return append(runs, run)
}
