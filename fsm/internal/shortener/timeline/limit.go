package timeline

import (
	"cmp"
	"slices"
)

// Room limits the number of names of one kind. If there are more, their counts lose that of the
// most frequent name without room. So frequent names displace rare ones, no matter which came
// first (Misra and Gries, 1982; for sums of counts: Agarwal et al., Mergeable Summaries, 2012).
//
// The Leading names are exempt, so a name is exact if it was among them whenever room ran out.
// No name loses more than one in Names-Leading+1 of all visits.
type Room struct{ Names, Leading int }

// Trim lowers counts until at most r.Names are above 0. Of equal counts, the earlier one leads.
func (r Room) Trim(counts []uint64) {
	if len(counts) <= r.Names {
		return
	}
	ranking := make([]int, len(counts))
	for i := range ranking {
		ranking[i] = i
	}
	slices.SortFunc(ranking, func(a, b int) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), a-b) })
	less := counts[ranking[r.Names]]
	for _, i := range ranking[r.Leading:] {
		counts[i] -= min(less, counts[i])
	}
}

// Limited returns t without negative counts, and with the referrers, browsers and systems of
// each day trimmed. Empty names and countries keep their counts.
//
// The count of a name is never too high, and that lets a sum subtract a link whose names it has
// displaced: it stops at 0, and the rest comes off the people without a name, who are not
// stored.
func (t Timeline) Limited(room Room) (_ Timeline, changed bool) {
	for _, cells := range t.Days {
		changed = changed || !cells.fit(room.Names)
	}

	if !changed {
		return t, false
	}

	limited := make(Timeline, 0, len(t))
	for day, cells := range t.Days {
		if !cells.fit(room.Names) {
			cells = cells.limited(room)
		}
		limited = appendDay(limited, day, cells)
	}
	return limited, true
}

// displaceable reports whether a key has a name that others can displace.
func displaceable(key []byte) bool { return Kind(key[0]) > Country && len(key) > 1 }

func (c Cells) fit(names int) bool {
	var kind byte
	var run int
	for key, count := range c.all {
		if key[0] != kind {
			kind, run = key[0], 0
		}
		if displaceable(key) {
			run++
		}
		if count < 0 || run > names {
			return false
		}
	}

	return true
}

func (c Cells) limited(room Room) (kept Cells) {
	var byKind [256][]uint64
	for key, count := range c.all {
		if displaceable(key) && count > 0 {
			byKind[key[0]] = append(byKind[key[0]], uint64(count))
		}
	}

	for _, counts := range byKind[Referrer:] {
		room.Trim(counts)
	}

	for key, count := range c.all {
		if counts := byKind[key[0]]; displaceable(key) && count > 0 {
			count, byKind[key[0]] = int64(counts[0]), counts[1:]
		}
		kept = appendCell(kept, key, max(count, 0))
	}
	return kept
}
