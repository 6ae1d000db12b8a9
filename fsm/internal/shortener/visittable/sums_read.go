package visittable

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// EachSum visits the sums of tags in a domain; "" means all links, or all domains. Only the sum
// of all links includes the visits in the journal, which does not know tags.
func EachSum(r *store.Reader, domain string, tags []string, visit func(tag string, sum *pb.Visits) error) error {
	pending, err := pendingByTag(r, domain, tags)
	if err != nil {
		return err
	}

	for _, tag := range tags {
		sum := &pb.Visits{}
		err := eachDomain(r, store.VisitSums, appendSumKey(nil, tag, ""), domain, func(key, row []byte) error {
			return cmp.Or(adding(sum)(key, row), readBacklog(r, string(key), adding(sum)))
		})
		if tag == "" {
			err = cmp.Or(err, addUnfolded(sum, r, domain))
		}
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

// adding returns a function that adds the tally of a row to a sum.
func adding(sum *pb.Visits) func(key, row []byte) error {
	return func(_, row []byte) error {
		_, err := addRow(sum, row)
		return err
	}
}

// pendingByTag returns the changes in the ring.
func pendingByTag(r *store.Reader, domain string, tags []string) (map[string][]byte, error) {
	pending := make(map[string][]byte, len(tags))
	for _, tag := range tags {
		pending[tag] = nil
	}

	ring, err := readRing(r, func(key []byte) bool {
		tag, n := protowire.ConsumeBytes(key[1:])
		_, wanted := pending[string(tag)]
		return wanted && n > 0 && (domain == "" || domain == string(key[1+n:]))
	})

	for key, tallies := range ring.pending {
		tag, _ := protowire.ConsumeString([]byte(key[1:]))
		pending[tag] = append(pending[tag], tallies...)
	}
	return pending, err
}

// dropNegative removes periods that had expired in a sum when a link that still had them was
// subtracted.
func dropNegative(h histogram) {
	for i, count := range slices.Backward(*h.counts) {
		if int64(count) < 0 {
			h.add((*h.keys)[i], -count)
		}
	}
}

// domainRows returns the range of the keys that consist of a prefix and a domain, or any domain
// for "".
func domainRows(prefix []byte, domain string) (from, to []byte) {
	from = append(slices.Clip(prefix), domain...)
	if domain == "" {
		return from, append(slices.Clip(from), 0xff)
	}
	return from, append(slices.Clip(from), 0)
}

func eachDomain(r *store.Reader, t store.Table, prefix []byte, domain string, visit func(key, row []byte) error) error {
	from, to := domainRows(prefix, domain)
	return schema.EachRow(r, t, from, to, visit)
}
