package fsm

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// SumVisits returns the visits of the links in a domain that have a tag; "" means all domains, or all links.
// The result has the totals, the countries, the last VisitDays days and the last VisitHours hours. Earlier periods
// may be incomplete. It returns an *IndexError until all links have been added up.
func (m *Machine) SumVisits(domain, tag string) (sum *pb.Visits, err error) {
	r, err := m.db.Reader()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	err = listReader{r}.eachSum(domain, []string{tag}, func(_ string, v *pb.Visits) error {
		sum = v
		return nil
	})
	return sum, err
}

// TagTotal is the number of links with a tag, and of their visits.
type TagTotal struct{ Links, Visits, Bots uint64 }

// TagTotals returns the totals of each tag in a domain, or an *IndexError like SumVisits.
func (m *Machine) TagTotals(domain string, tags []string) (totals []TagTotal, err error) {
	snapshot, err := m.db.Reader()
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	r := listReader{snapshot}
	domain, err = r.narrowing(domain)
	if err := cmp.Or(err, r.need(visitSums), r.need(tagCounts.in(domain))); err != nil {
		return nil, err
	}
	err = r.eachSum(domain, tags, func(tag string, v *pb.Visits) error {
		links, err := r.tagCount(domain, tag)
		totals = append(totals, TagTotal{links, v.Visits, v.Bots})
		return err
	})
	return totals, err
}

// eachSum reads the journal once for all tags.
func (r listReader) eachSum(domain string, tags []string, visit func(tag string, sum *pb.Visits) error) error {
	if err := r.need(visitSums); err != nil {
		return err
	}
	pending, err := r.pendingByTag(domain, tags)
	if err != nil {
		return err
	}
	for _, tag := range tags {
		sum := &pb.Visits{}
		err := r.eachDomain(store.VisitSums, appendSumKey(nil, tag, ""), domain, func(row []byte) error { return addEncoded(sum, row) })
		if err = cmp.Or(err, addEncoded(sum, pending[tag])); err != nil {
			return err
		}
		dropNegative(daysOf(sum))
		dropNegative(hoursOf(sum))
		if err := visit(tag, sum); err != nil {
			return err
		}
	}
	return nil
}

func (r listReader) pendingByTag(domain string, tags []string) (map[string][]byte, error) {
	pending := make(map[string][]byte, len(tags))
	for _, tag := range tags {
		pending[tag] = nil
	}
	journal, err := r.readJournal(func(key []byte) bool {
		tag, n := protowire.ConsumeBytes(key[1:])
		_, wanted := pending[string(tag)]
		return wanted && n > 0 && (domain == "" || domain == string(key[1+n:]))
	})
	for key, tallies := range journal.pending {
		tag, _ := protowire.ConsumeString([]byte(key[1:]))
		pending[tag] = append(pending[tag], tallies...)
	}
	return pending, err
}

// dropNegative removes periods that had expired in a sum when a link that still had them was subtracted.
func dropNegative(h histogram) {
	for i, count := range slices.Backward(*h.counts) {
		if int64(count) < 0 {
			h.add((*h.keys)[i], -count)
		}
	}
}

// domainRows returns the range of the keys that consist of a prefix and a domain, or any domain for "".
func domainRows(prefix []byte, domain string) (from, to []byte) {
	from = append(slices.Clip(prefix), domain...)
	if domain == "" {
		return from, append(slices.Clip(from), 0xff)
	}
	return from, append(slices.Clip(from), 0)
}

func (r listReader) eachDomain(t store.Table, prefix []byte, domain string, visit func(row []byte) error) error {
	from, to := domainRows(prefix, domain)
	var failed error
	err := r.Scan(t, from, to, func(_, row []byte) bool {
		failed = visit(row)
		return failed == nil
	})
	return cmp.Or(err, failed)
}
