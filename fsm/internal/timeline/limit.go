package timeline

import "slices"

// Limited returns t without negative counts, and with at most so many referrers, browsers and systems on each day. If
// there are more, it lowers all counts of the kind by that of the most frequent name without room, so frequent names
// displace rare ones (Misra and Gries, 1982). Empty names and countries keep their counts.
//
// So the count of a name is never too high, and that lets a sum subtract a link whose names it has displaced: it
// stops at 0, and the rest comes off the people without a name, who are not stored.
func (t Timeline) Limited(names int) (_ Timeline, changed bool) {
	for _, cells := range t.Days {
		changed = changed || !cells.fit(names)
	}
	if !changed {
		return t, false
	}
	limited := make(Timeline, 0, len(t))
	for day, cells := range t.Days {
		if !cells.fit(names) {
			cells = cells.limited(names)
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

func (c Cells) limited(names int) (kept Cells) {
	counts, less := map[byte][]int64{}, map[byte]int64{}
	for key, count := range c.all {
		if displaceable(key) && count > 0 {
			counts[key[0]] = append(counts[key[0]], count)
		}
	}
	for kind, counts := range counts {
		if slices.Sort(counts); len(counts) > names {
			less[kind] = counts[len(counts)-1-names]
		}
	}
	for key, count := range c.all {
		if displaceable(key) && count > 0 {
			count -= less[key[0]]
		}
		kept = appendCell(kept, key, max(count, 0))
	}
	return kept
}
