package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Some keys must never be issued, because an admin excluded them or they contain a blocked word. A lease
// "passes over" such a key: it moves the key to used_keys along with its neighbours, but leaves the key out
// of the ranges that it returns (the grants). Keys are only ever handed out from grants, so no later step
// needs a filter.
//
// For example, if position 5 is excluded, a lease of 9 keys moves positions 0 to 9, and grants 0 to 4 and 6
// to 9.

const (
	// maxPassed limits the positions that one lease passes over, because it reads a row for
	// each excluded one.
	maxPassed = 100_000
	// filterStep is the number of keys that a keyFilter encodes at a time.
	filterStep = 4096
)

// mustFilter reports whether the tier has keys that a lease must pass over.
func (tr *tier) mustFilter() bool {
	return tr.tx.Uses(cmdset.Exclusions) && (tr.blocklist != nil || tr.exclusions() != nil)
}

// moveFiltered reserves keys for a lease when some keys are forbidden, because an admin excluded them or they
// contain a blocked word. It moves keys from unused_keys to used_keys until it has the requested number of
// allowed keys. Forbidden keys on the way move too, but are not handed out. row is the record to store in
// used_keys.
//
// The lease gets fewer keys than requested if the free keys run out, if it has met maxPassed forbidden keys, or
// if it would need more than MaxLeaseRuns separate ranges.
func (tr *tier) moveFiltered(count uint64, row *pb.Used) leasedRuns {
	filter := keyFilter{tier: tr, missing: count, maxPassed: maxPassed}
	var taken, skipped []keyspace.Run
	for !filter.isDone() {
		run, ok := tr.nextUnused(filter.missing)
		if !ok {
			break
		}
		if len(taken) == MaxLeaseRuns && taken[len(taken)-1].To != run.From {
			// This run does not touch the last one, so the lease would exceed MaxLeaseRuns rows.
			break
		}

		// scan stops once the filter is done. The rest of the run stays unused.
		run.To = filter.scan(run)
		removed := tr.unused().Remove(run)
		tr.expect(removed, run, "leased, but were not unused")
		skipped = append(skipped, tr.recordTaken(run)...)
		taken = keyspace.AppendRun(taken, run)
	}

	leased := leasedRuns{
		all:         keyspace.Union(taken),
		notExcluded: keyspace.Union(filter.notExcluded),
		granted:     keyspace.Union(filter.granted),
		skipped:     skipped,
	}
	for _, run := range leased.all {
		tr.insertUsed(run, row)
	}

	tr.countPassed(filter.excluded, filter.blocked)
	return leased
}

// nextUnused returns the next range of key numbers that a lease can take. That is normally the first range in
// the table unused_keys at or above the number row.Cursor. ok is false if no free key is left.
//
// kgs adds keys to unused_keys only as needed, so the table may have no such range yet. nextUnused then generates
// more keys; the argument missing says how many the lease still needs. If all keys are generated already,
// nextUnused searches again from number 0.
func (tr *tier) nextUnused(missing uint64) (_ keyspace.Run, ok bool) {
	// A batch with an error finds no rows, so the loop must not go on after one.
	for tr.tx.Err() == nil {
		if run, ok := tr.firstUnusedAtCursor(); ok {
			return run, true
		}

		switch {
		case tr.row.HighWaterMark < tr.perm.Size():
			tr.generateSome(max(missing, GenerateAhead(tr.perm.Size())))
		case tr.row.Cursor > 0:
			tr.wrapCursor()
		default:
			return keyspace.Run{}, false
		}
	}
	return keyspace.Run{}, false
}

// countGrantable counts the free keys that a lease could issue, leaving out keys that an admin has excluded
// or that contain a blocked word. With this count, a request that needs all its keys or none can be refused
// before any key is reserved.
//
// The argument is the number of keys needed, and counting may stop there. For example, countGrantable(100)
// returns 70 if only 70 keys qualify, but may return just 100 if thousands do.
func (tr *tier) countGrantable(enough uint64) uint64 {
	size := tr.perm.Size()
	free := size - tr.row.Used
	excludedAndFree := tr.exclusions().GetAhead()
	notExcluded := free - min(free, excludedAndFree)

	// Blocked words rule out at most a tenth of the keys. With that many to spare, there is no need
	// to look at the keys.
	if tr.blocklist == nil || notExcluded >= enough+size/10 {
		return notExcluded
	}

	// Otherwise look at the keys themselves: first the unused, then the ungenerated ones.
	filter := keyFilter{tier: tr, missing: enough, maxPassed: size}
	for run := range tr.unused().From(0) {
		filter.scan(run)
		if filter.isDone() {
			break
		}
	}
	for from := tr.row.HighWaterMark; from < size && !filter.isDone(); from += filterStep {
		ungenerated := keyspace.Run{From: from, To: min(from+filterStep, size)}
		for _, unclaimed := range tr.used().Gaps(ungenerated) {
			filter.scan(unclaimed)
		}
	}
	return enough - filter.missing
}

// keyFilter collects the positions that may be issued. It only reads the tables.
type keyFilter struct {
	tier      *tier
	missing   uint64 // the number of positions that it has yet to grant
	maxPassed uint64 // the number of positions that it may pass over in all

	granted     []keyspace.Run // the positions that may be issued
	notExcluded []keyspace.Run // granted, and the positions with a blocked word
	excluded    uint64         // the number of excluded positions that it has passed over
	blocked     uint64         // the number of positions with a blocked word

	keys []byte // a buffer for scanWords
}

func (f *keyFilter) isDone() bool { return f.missing == 0 || f.excluded+f.blocked >= f.maxPassed }

// scan grants or passes over the positions of a run in ascending order, until the filter is
// done. It returns the first position that it has not looked at.
func (f *keyFilter) scan(run keyspace.Run) (next uint64) {
	next = run.From
	f.tier.eachExcluded(run, func(excludedPos uint64) bool {
		next = f.scanWords(keyspace.Run{From: next, To: excludedPos})
		if f.isDone() {
			return false
		}

		f.excluded++
		next++
		return !f.isDone()
	})
	return f.scanWords(keyspace.Run{From: next, To: run.To})
}

// scanWords is scan for a run without excluded positions: it only looks for blocked words.
func (f *keyFilter) scanWords(run keyspace.Run) (next uint64) {
	perm, blocklist := f.tier.perm, f.tier.blocklist

	next = run.From
	for next < run.To && !f.isDone() {
		count := min(run.To-next, f.missing)
		if blocklist == nil {
			f.grant(next, count)
			return next + count
		}

		keySize := perm.Space().KeyLength()
		f.keys = perm.AppendKeys(f.keys[:0], next, min(count, filterStep))
		for keys := f.keys; len(keys) > 0 && !f.isDone(); keys = keys[keySize:] {
			if blocklist.Blocks(keys[:keySize]) {
				f.blocked++
				// notExcluded includes the blocked keys, so it has far fewer runs than granted.
				// That is why a batch of codes stores it (see LeaseCodes).
				f.notExcluded = keyspace.AppendRun(f.notExcluded, runAt(next))
			} else {
				f.grant(next, 1)
			}
			next++
		}
	}
	return next
}

// grant records that the positions [from, from+count) may be issued.
func (f *keyFilter) grant(from, count uint64) {
	run := keyspace.Run{From: from, To: from + count}
	f.granted = keyspace.AppendRun(f.granted, run)
	f.notExcluded = keyspace.AppendRun(f.notExcluded, run)
	f.missing -= count
}
