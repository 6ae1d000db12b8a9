package fsm

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// These limits keep a row of visits below some ten kilobytes.
const (
	maxVisitDays  = 400
	maxVisitNames = 64 // for each of referrers, browsers and systems
	maxVisitName  = 100
)

// addVisits adds the counted visits to the rows of existing links.
func (m *Machine) addVisits(op *pb.AddVisits) (*pb.Result, error) {
	m.state.Misses += op.Misses
	for _, add := range op.Links {
		key := m.linkKey(add.Key)
		link, _, err := m.getLink(key)
		if err != nil {
			return nil, err
		}
		if link == nil || add.Visits == nil {
			continue
		}
		if err := m.countForWebhooks(key, add.Visits); err != nil {
			return nil, err
		}
		row := &pb.Visits{}
		if _, err := m.getRow(store.LinkVisits, []byte(key), row); err != nil {
			return nil, err
		}
		m.relistVisited(key, link, row.Visits, row.Visits+add.Visits.Visits)
		if m.uses(3) {
			MergeVisits(row, add.Visits)
		} else {
			mergeVisits(row, add.Visits, addFirstNames)
		}
		m.put(store.LinkVisits, []byte(key), row)
	}
	return &pb.Result{}, nil
}

// MergeVisits adds the visits in add to those in to, within the limits of a row.
func MergeVisits(to, add *pb.Visits) { mergeVisits(to, add, addNames) }

func mergeVisits(to, add *pb.Visits, addNames func(to *map[string]uint64, add map[string]uint64)) {
	to.Visits += add.Visits
	to.Bots += add.Bots
	to.Last = max(to.Last, add.Last)
	for i, day := range add.Days {
		if i < len(add.Counts) { // a malformed command may have fewer counts
			addDay(to, day, add.Counts[i])
		}
	}
	addNames(&to.Referrers, add.Referrers)
	addNames(&to.Browsers, add.Browsers)
	addNames(&to.Systems, add.Systems)
}

func addDay(to *pb.Visits, day uint32, count uint64) {
	at, found := slices.BinarySearch(to.Days, day)
	if !found {
		to.Days, to.Counts = slices.Insert(to.Days, at, day), slices.Insert(to.Counts, at, 0)
	}
	to.Counts[at] += count
	if over := len(to.Days) - maxVisitDays; over > 0 { // drop the oldest days
		to.Days, to.Counts = slices.Delete(to.Days, 0, over), slices.Delete(to.Counts, 0, over)
	}
}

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
	if len(name) > maxVisitName {
		name = ""
	}
	(*to)[name] += count
}

// keepFrequent keeps at most maxVisitNames names and "", which counts the visits of all others. If there are
// more, it lowers all counts by that of the most frequent name without room. So frequent names displace rare
// ones, no matter which came first, and each name loses at most a 65th of all visits (Misra and Gries, 1982;
// for sums of counts: Agarwal et al., Mergeable Summaries, 2012).
func keepFrequent(counts map[string]uint64) {
	if len(counts) <= maxVisitNames {
		return
	}
	most := make([]uint64, 0, len(counts))
	for name, count := range counts {
		if name != "" {
			most = append(most, count)
		}
	}
	if len(most) <= maxVisitNames {
		return
	}
	slices.Sort(most)
	less := most[len(most)-1-maxVisitNames]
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
		if _, known := (*to)[name]; !known && len(*to) >= maxVisitNames {
			name = ""
		}
		addName(to, name, count)
	}
}

// Visits returns the visits of a link and the key of the link. It returns the same errors as Find.
func (m *Machine) Visits(key string) (at string, row *pb.Visits, err error) {
	if at, _, err = m.Find(key); err != nil {
		return at, nil, err
	}
	row = &pb.Visits{}
	value, ok, err := m.db.Get(store.LinkVisits, []byte(at))
	if err != nil || !ok {
		return at, row, err
	}
	return at, row, proto.Unmarshal(value, row)
}

// totalVisits returns the field visits of an encoded pb.Visits. Decoding the rest would take much longer.
func totalVisits(row []byte) (visits uint64, err error) {
	for len(row) > 0 {
		field, kind, n := protowire.ConsumeField(row)
		if n < 0 {
			return 0, protowire.ParseError(n)
		}
		if field == 1 && kind == protowire.VarintType {
			_, _, tag := protowire.ConsumeTag(row)
			visits, _ = protowire.ConsumeVarint(row[tag:])
		}
		row = row[n:]
	}
	return visits, nil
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
