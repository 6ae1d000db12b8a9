package tally

import (
	"cmp"
	"maps"
	"slices"
)

// These limits keep a row of visits below some ten kilobytes.
const (
	maxNames = 64  // for each of referrers, browsers and systems
	maxName  = 100 // bytes
)

func addNames(to *map[string]uint64, add map[string]uint64) {
	for name, count := range add {
		addName(to, name, count)
	}
	keepFrequent(*to)
}

// AddName adds count to a name, within the limits of a row.
func AddName(to *map[string]uint64, name string, count uint64) {
	addName(to, name, count)
	keepFrequent(*to)
}

// addName uses "" if the name is too long.
func addName(to *map[string]uint64, name string, count uint64) {
	if *to == nil {
		*to = map[string]uint64{}
	}
	if len(name) > maxName {
		name = ""
	}
	(*to)[name] += count
}

// keepFrequent keeps at most maxNames names and "", which counts the visits of all others. If there are
// more, it lowers all counts by that of the most frequent name without room. So frequent names displace rare
// ones, no matter which came first, and each name loses at most a 65th of all visits (Misra and Gries, 1982;
// for sums of counts: Agarwal et al., Mergeable Summaries, 2012).
func keepFrequent(counts map[string]uint64) {
	if len(counts) <= maxNames {
		return
	}
	most := make([]uint64, 0, len(counts))
	for name, count := range counts {
		if name != "" {
			most = append(most, count)
		}
	}
	if len(most) <= maxNames {
		return
	}
	slices.Sort(most)
	less := most[len(most)-1-maxNames]
	for name, count := range counts {
		switch {
		case name == "":
		case count <= less:
			counts[""] += count
			delete(counts, name)
		default:
			counts[""] += less
			counts[name] = count - less
		}
	}
}

// addFirstNames is addNames before version 3: the names that came first stay. The order is alphabetical, so
// that the same ones are left out on every replica.
func addFirstNames(to *map[string]uint64, add map[string]uint64) {
	for _, name := range slices.Sorted(maps.Keys(add)) {
		count := add[name]
		if _, known := (*to)[name]; !known && len(*to) >= maxNames {
			name = ""
		}
		addName(to, name, count)
	}
}

// NamedCount is a name with its number of occurrences.
type NamedCount struct {
	Name  string
	Count uint64
}

// MostFirst returns the names in order of decreasing count.
func MostFirst(counts map[string]uint64) []NamedCount {
	list := make([]NamedCount, 0, len(counts))
	for name, count := range counts {
		list = append(list, NamedCount{name, count})
	}
	slices.SortFunc(list, func(a, b NamedCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Name, b.Name))
	})
	return list
}
