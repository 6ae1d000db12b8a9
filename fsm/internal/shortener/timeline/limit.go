package timeline

import (
	"cmp"
	"slices"
)

// Room limits the size of a table that has a count for each name, such as a day's visits for each referrer. Names is
// the most names that the table keeps. Leading is how many of the highest counts are protected: Trim never lowers
// them.
//
// If there are too many names, Trim subtracts the same amount from all unprotected counts, just enough to bring the
// surplus names to 0. For example, take Names 3, Leading 1, and the counts 9, 5, 4, 2. The 9 is protected, and Trim
// subtracts 2 from the others, which gives 9, 3, 2, 0. So frequent names displace rare names, no matter which came
// first (Misra and Gries, 1982; for sums of counts: Agarwal et al., Mergeable Summaries, 2012).
//
// A count is exact if it was protected at every trim. Any other count can be too low, by at most the total of all
// visits divided by Names-Leading+1.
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

// Limited returns a copy of t without negative counts, and with each day's referrers, browsers and systems trimmed to
// the given limits (see Room). The countries and the empty name are never trimmed. If nothing has to change, Limited
// returns t itself.
//
// A count can become negative when a link's visits are subtracted from the sum of many links. For example, the link
// has 5 visits from a referrer, but earlier trimming has left only 2 of them in the sum. Subtracting all 5 gives -3.
// Only 2 were left to subtract, so Limited corrects the count to 0.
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
