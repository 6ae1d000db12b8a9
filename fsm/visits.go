package fsm

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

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
	row, err = visittable.OfLink(m.db, at)
	return at, row, err
}

// VisitDays and VisitHours are the numbers of periods, up to the current one, whose visits are kept.
const (
	VisitDays  = visittable.Days
	VisitHours = visittable.Hours
)

// Country is a two-letter code of ISO 3166-1 as a number, which String converts back. 0 is an unknown country.
type Country = visittable.Country

// CountryOf returns the country with a code in upper case, or 0.
func CountryOf(code string) Country { return visittable.CountryOf(code) }

// AddCountry adds visits from a country, unless it is unknown.
func AddCountry(to *pb.Visits, c Country, count uint64) { visittable.AddCountry(to, c, count) }

// AddName adds count to a name, within the limits of a row.
func AddName(to *map[string]uint64, name string, count uint64) { visittable.AddName(to, name, count) }

// MergeVisits adds the visits in add to those in to, within the limits of a row.
func MergeVisits(to, add *pb.Visits) { visittable.Merge(to, add) }

// NamedCount is a Name with its Count.
type NamedCount = visittable.NamedCount

// MostFirst returns the names in order of decreasing count.
func MostFirst(counts map[string]uint64) []NamedCount { return visittable.MostFirst(counts) }

// SumVisits returns the visits of the links in a domain that have a tag; "" means all domains, or all links.
// The result has the totals, the countries, the last VisitDays days and the last VisitHours hours. Earlier periods
// may be incomplete. The sum of a tag lacks the visits that are still in the journal. It returns an *IndexError until
// all links have been added up.
func (m *Machine) SumVisits(domain, tag string) (sum *pb.Visits, err error) {
	return lists.SumVisits(m.db, domain, tag)
}

// Misses is like SumVisits for the visits to keys without a link. It needs version 6, but no index.
func (m *Machine) Misses(domain string) (*pb.Visits, error) { return visittable.Misses(m.db, domain) }
