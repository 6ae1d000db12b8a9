package fsm

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/tally"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// visited is a link of an AddVisits command.
type visited struct {
	key    string
	row    []byte // of link_visits
	exists bool
	link   *pb.Link // may be nil if no index needs it
}

// addCommandedVisits applies an AddVisits from the log.
func (m *Machine) addCommandedVisits(op *pb.AddVisits) (*pb.Result, error) {
	if hasTimeline(op) {
		return refusal.New(pb.Code_INVALID, "only rows have timelines of visits"), nil
	}
	return m.addVisits(op)
}

// addVisits adds the counted visits to the rows of existing links.
func (m *Machine) addVisits(op *pb.AddVisits) (*pb.Result, error) {
	if err := m.visits.AddMisses(op, m.domains.Has); err != nil {
		return nil, err
	}
	return &pb.Result{}, m.addToLinks(op.Links, true)
}

// addToLinks adds visits to the rows and indexes of the links that exist. If notify is true, webhooks count them too.
func (m *Machine) addToLinks(adds []*pb.LinkVisits, notify bool) error {
	links, err := m.readVisited(adds)
	if err != nil {
		return err
	}
	for i, add := range adds {
		l := links[i]
		if !l.exists || add.Visits == nil {
			continue
		}
		if notify {
			if err := m.webhooks.CountVisits(l.key, add.Visits); err != nil {
				return err
			}
		}
		var before tally.Count
		if l.row, before, err = m.visits.AddToRow(l.key, l.row, add.Visits); err != nil {
			return err
		}
		m.indexes.AddVisits(l.key, l.link, before, add.Visits)
		m.tx.Batch.Put(store.LinkVisits, []byte(l.key), l.row)
	}
	return nil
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
		l.row, l.exists = slices.Clone(row), ok && !tally.IsMissKey(l.key) // a deleted link has no row
	}
	needed := !m.tx.Uses(cmdset.VisitDetails) || m.indexes.HasVisits()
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

// deleteVisits leaves Link.Visits as it is, so a link that has reached its limit stays used up.
func (m *Machine) deleteVisits(op *pb.DeleteVisits) (*pb.Result, error) {
	switch {
	case !m.tx.Uses(cmdset.VisitDetails):
		return refusal.New(pb.Code_INVALID, "deleting visits needs version 6"), nil
	case op.Missed:
		return m.visits.DeleteMisses(op.Key)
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
	total, err := tally.Total(row)
	m.indexes.DeleteVisits(key, link, total)
	m.visits.Delete(key)
	return &pb.Result{Key: key, Count: total.Visits + m.journal.Drop(key)}, err
}

// hasDetails reports whether a command has fields of version 6.
func hasDetails(op *pb.AddVisits) bool {
	return len(op.GetMissed()) > 0 || slices.ContainsFunc(op.GetLinks(), func(l *pb.LinkVisits) bool {
		v := l.GetVisits()
		return len(v.GetHours())+len(v.GetHourCounts())+len(v.GetCountries())+len(v.GetCountryCounts()) > 0
	})
}

// hasTimeline reports whether a command has the field that is only meant for rows.
func hasTimeline(op *pb.AddVisits) bool {
	has := func(l *pb.LinkVisits) bool { return len(l.GetVisits().GetTimeline()) > 0 }
	return slices.ContainsFunc(op.GetLinks(), has) || slices.ContainsFunc(op.GetMissed(), has)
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

// Visits returns the visits of a link, including those in the journal, and the key of the link. It returns the same
// errors as Find.
func (m *Machine) Visits(key string) (at string, row *pb.Visits, err error) {
	if at, _, err = m.Find(key); err != nil {
		return at, nil, err
	}
	row, err = tally.OfLink(m.db, at)
	return at, row, err
}

// VisitDays and VisitHours are the numbers of periods, up to the current one, whose visits are kept.
const (
	VisitDays  = tally.Days
	VisitHours = tally.Hours
)

// Country is a two-letter code of ISO 3166-1 as a number, which String converts back. 0 is an unknown country.
type Country = tally.Country

// CountryOf returns the country with a code in upper case, or 0.
func CountryOf(code string) Country { return tally.CountryOf(code) }

// AddCountry adds visits from a country, unless it is unknown.
func AddCountry(to *pb.Visits, c Country, count uint64) { tally.AddCountry(to, c, count) }

// AddName adds count to a name, within the limits of a row.
func AddName(to *map[string]uint64, name string, count uint64) { tally.AddName(to, name, count) }

// MergeVisits adds the visits in add to those in to, within the limits of a row.
func MergeVisits(to, add *pb.Visits) { tally.Merge(to, add) }

// NamedCount is a Name with its Count.
type NamedCount = tally.NamedCount

// MostFirst returns the names in order of decreasing count.
func MostFirst(counts map[string]uint64) []NamedCount { return tally.MostFirst(counts) }

// SumVisits returns the visits of the links in a domain that have a tag; "" means all domains, or all links.
// The result has the totals, the countries, the last VisitDays days and the last VisitHours hours. Earlier periods
// may be incomplete. The sum of a tag lacks the visits that are still in the journal. It returns an *IndexError until
// all links have been added up.
func (m *Machine) SumVisits(domain, tag string) (sum *pb.Visits, err error) {
	return lists.SumVisits(m.db, domain, tag)
}

// Misses is like SumVisits for the visits to keys without a link. It needs version 6, but no index.
func (m *Machine) Misses(domain string) (*pb.Visits, error) { return tally.Misses(m.db, domain) }
