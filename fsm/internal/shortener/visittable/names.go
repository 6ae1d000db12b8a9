package visittable

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/timeline"
)

const maxName = 100 // bytes

// How many names a link keeps, for each of referrers, browsers and systems. roomForNames applies from command
// set 12 on, and olderRoom before.
var (
	roomForNames = timeline.Room{Names: 128, Leading: 64}
	olderRoom    = timeline.Room{Names: 64}
)

func addNames(to *map[string]uint64, add map[string]uint64)      { addWithin(roomForNames, to, add) }
func addOlderNames(to *map[string]uint64, add map[string]uint64) { addWithin(olderRoom, to, add) }

func addWithin(room timeline.Room, to *map[string]uint64, add map[string]uint64) {
	for name, count := range add {
		addName(to, name, count)
	}
	keepFrequent(*to, room)
}

// AddName adds count to a name, within the limits of a row.
func AddName(to *map[string]uint64, name string, count uint64) {
	addName(to, name, count)
	keepFrequent(*to, roomForNames)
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

// keepFrequent trims the names other than "", which gets the visits that they lose.
func keepFrequent(counts map[string]uint64, room timeline.Room) {
	if _, hasRest := counts[""]; len(counts) <= room.Names || hasRest && len(counts) == room.Names+1 {
		return
	}

	names := slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), func(name string) bool { return name == "" })
	kept := make([]uint64, len(names))
	for i, name := range names {
		kept[i] = counts[name]
	}

	room.Trim(kept)
	for i, name := range names {
		counts[""] += counts[name] - kept[i]
		counts[name] = kept[i]
		if kept[i] == 0 {
			delete(counts, name)
		}
	}
}

// addFirstNames is addNames before command set 3: once the row is full, the visits of new names count under
// "". It adds names in alphabetical order, so that every replica leaves out the same names.
func addFirstNames(to *map[string]uint64, add map[string]uint64) {
	for _, name := range slices.Sorted(maps.Keys(add)) {
		count := add[name]
		if _, known := (*to)[name]; !known && len(*to) >= olderRoom.Names {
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
