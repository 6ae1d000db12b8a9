package fsm

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// These limits keep a row of visits below some ten kilobytes.
const (
	maxVisitDays  = 400
	maxVisitNames = 64 // for each of referrers, browsers and systems
	maxVisitName  = 100
)

// visited is a link of an AddVisits command.
type visited struct {
	key    string
	row    []byte // of link_visits
	exists bool
	link   *pb.Link // may be nil if no index needs it
}

// addVisits adds the counted visits to the rows of existing links.
func (m *Machine) addVisits(op *pb.AddVisits) (*pb.Result, error) {
	addToRow := m.addToOlderRow
	if m.tx.Uses(cmdset.VisitDetails) {
		addToRow = m.addToRow
		if err := m.addMisses(op); err != nil {
			return nil, err
		}
	}
	m.tx.State.Misses += op.Misses
	links, err := m.readVisited(op.Links)
	if err != nil {
		return nil, err
	}
	for i, add := range op.Links {
		l := links[i]
		if !l.exists || add.Visits == nil {
			continue
		}
		if err := m.countForWebhooks(l.key, add.Visits); err != nil {
			return nil, err
		}
		var before uint64
		if l.row, before, err = addToRow(l.row, add.Visits); err != nil {
			return nil, err
		}
		m.relistVisited(l.key, l.link, before, before+add.Visits.Visits)
		m.tx.Batch.Put(store.LinkVisits, []byte(l.key), l.row)
		if m.isSummed(l.key) {
			m.changeSums(l.key, sumsOf(l.link), add.Visits, plus)
		}
	}
	return &pb.Result{}, nil
}

// readVisited returns the rows for each element of adds. It reads one table after the other, in key order and
// without writes in between, so that the store's iterator only moves forward and keeps its files open.
func (m *Machine) readVisited(adds []*pb.LinkVisits) (_ []*visited, err error) {
	links, distinct, byKey := make([]*visited, len(adds)), make([]*visited, 0, len(adds)), make(map[string]*visited, len(adds))
	for i, add := range adds {
		key := m.linkKey(add.Key)
		if links[i] = byKey[key]; links[i] == nil {
			links[i] = &visited{key: key}
			byKey[key], distinct = links[i], append(distinct, links[i])
		}
	}
	slices.SortFunc(distinct, func(a, b *visited) int { return strings.Compare(a.key, b.key) })
	for _, l := range distinct {
		row, ok := m.tx.Batch.Get(store.LinkVisits, []byte(l.key))
		l.row, l.exists = slices.Clone(row), ok && !strings.HasPrefix(l.key, missMark) // a deleted link has no row
	}
	needed := !m.tx.Uses(cmdset.VisitDetails) || slices.ContainsFunc(m.indexes, func(x startedIndex) bool { return x.order() == ByVisits || x.listIndex == visitSums })
	for _, l := range distinct {
		if needed || !l.exists {
			if l.link, _, err = m.tx.Link(l.key); err != nil {
				return nil, err
			}
			l.exists = l.link != nil
		}
	}
	return links, nil
}

// addToOlderRow is addToRow before version 6.
func (m *Machine) addToOlderRow(value []byte, add *pb.Visits) (_ []byte, before uint64, err error) {
	row := &pb.Visits{}
	if err := proto.Unmarshal(value, row); err != nil {
		return nil, 0, fmt.Errorf("table %s: %w", store.LinkVisits, err)
	}
	if before = row.Visits; m.tx.Uses(cmdset.FrequentNames) {
		mergeVisits(row, add, addNames)
	} else {
		mergeVisits(row, add, addFirstNames)
	}
	value, err = schema.Marshal(row)
	return value, before, err
}

// deleteVisits leaves Link.Visits as it is, so a link that has reached its limit stays used up.
func (m *Machine) deleteVisits(op *pb.DeleteVisits) (*pb.Result, error) {
	switch {
	case !m.tx.Uses(cmdset.VisitDetails):
		return refusal.New(pb.Code_INVALID, "deleting visits needs version 6"), nil
	case op.Missed:
		return m.deleteMisses(op.Key)
	}
	key := m.linkKey(op.Key)
	link, refused, err := m.tx.Link(key)
	if link == nil {
		return refused, err
	}
	if refused := mayChange(link.Owner, op.As); refused != nil {
		return refused, nil
	}
	row, _ := m.tx.Batch.Get(store.LinkVisits, []byte(key))
	visits, err := totalVisits(row)
	m.relistVisited(key, link, visits, 0)
	if m.isSummed(key) {
		m.moveVisits(key, link, nil)
	}
	m.tx.Batch.Delete(store.LinkVisits, []byte(key))
	return &pb.Result{Key: key, Count: visits}, err
}

// hasDetails reports whether a command has fields of version 6.
func hasDetails(op *pb.AddVisits) bool {
	return len(op.GetMissed()) > 0 || slices.ContainsFunc(op.GetLinks(), func(l *pb.LinkVisits) bool {
		v := l.GetVisits()
		return len(v.GetHours())+len(v.GetHourCounts())+len(v.GetCountries())+len(v.GetCountryCounts()) > 0
	})
}

// VisitsForVersion returns op, or a copy without the fields that a version of the command set lacks.
func VisitsForVersion(op *pb.AddVisits, version uint32) *pb.AddVisits {
	if version >= cmdset.VisitDetails || !hasDetails(op) {
		return op
	}
	op = proto.CloneOf(op)
	op.Missed = nil
	for _, l := range op.Links {
		if v := l.Visits; v != nil {
			v.Hours, v.HourCounts, v.Countries, v.CountryCounts = nil, nil, nil, nil
		}
	}
	return op
}

// MergeVisits adds the visits in add to those in to, within the limits of a row.
func MergeVisits(to, add *pb.Visits) {
	mergeVisits(to, add, addNames)
	addHoursAndCountries(to, add, plus)
	hoursOf(to).trim(0, VisitHours)
}

func mergeVisits(to, add *pb.Visits, addNames func(to *map[string]uint64, add map[string]uint64)) {
	mergeCounts(to, add)
	addNames(&to.Referrers, add.Referrers)
	addNames(&to.Browsers, add.Browsers)
	addNames(&to.Systems, add.Systems)
}

func mergeCounts(to, add *pb.Visits) {
	to.Visits += add.Visits
	to.Bots += add.Bots
	to.Last = max(to.Last, add.Last)
	for day, count := range daysOf(add).all {
		addDay(to, day, count)
	}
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
