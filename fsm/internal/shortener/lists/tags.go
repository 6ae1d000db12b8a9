package lists

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
	"github.com/kgs-cluster/kgs/internal/shortener/textsearch"
	"github.com/kgs-cluster/kgs/store"
)

// TagQuery selects a page of tags, in the order of their bytes.
type TagQuery struct {
	After string // only tags after this one
	Limit int
	Text  string // only tags that contain this text, as in LinkFilter

	Domain string // only counts the links of this domain, as in LinkFilter
}

// TagCounts returns tags with their numbers of links, and the tag after which the next page
// starts, or "" on the last page. It returns an *IndexError until all links have been counted.
func TagCounts(db *store.DB, q TagQuery) (page []visittable.NamedCount, next string, err error) {
	r, err := newReader(db)
	if err != nil {
		return nil, "", err
	}
	defer r.Close()

	q.Domain = r.narrowDomain(q.Domain)
	counts, err := r.current(tagCounts.in(q.Domain))
	if err != nil {
		return nil, "", err
	}

	keyOf := func(tag string) []byte { return counts.appendPrefix(nil, q.Domain, tag) }
	search, left, last := textsearch.New(q.Text), maxVisited, ""
	tagAt := len(keyOf(""))
	err = r.Scan(store.LinkLists, successor(keyOf(q.After)), keyOf(allTags), func(key, value []byte) bool {
		if left == 0 || len(page) == q.Limit {
			next = last
			return false
		}

		left--
		last = string(key[tagAt:])
		if search.In(key[tagAt:]) {
			count, _ := binary.Uvarint(value)
			page = append(page, visittable.NamedCount{Name: last, Count: count})
		}
		return true
	})

	return page, next, err
}

// tagCount returns the number of links with a tag, as far as they have been counted.
func (r reader) tagCount(counts index, domain, tag string) (uint64, error) {
	value, _, err := r.Get(store.LinkLists, counts.appendPrefix(nil, domain, tag))
	count, _ := binary.Uvarint(value)
	return count, err
}

// spellings returns those tagname.Spellings of a typed tag that links have, or a single one if
// none is in use.
func (r reader) spellings(typed string) (used []string, err error) {
	all := tagname.Spellings(typed)
	if len(all) == 1 {
		return all, nil
	}

	for _, tag := range all {
		failed := r.Scan(store.LinkTags, schema.TagKey(tag, ""), schema.TagKey(tag, "\xff"), func(_, _ []byte) bool {
			used = append(used, tag)
			return false
		})
		err = cmp.Or(err, failed)
	}

	if len(used) == 0 {
		used = all[1:]
	}
	return used, err
}

// CountTags returns the number of tags in a domain, as in TagQuery. known is false until a
// cluster of command set 9 has counted them.
func CountTags(db *store.DB, domain string) (count uint64, known bool, err error) {
	r, err := newReader(db)
	if err != nil {
		return 0, false, err
	}
	defer r.Close()

	domain = r.narrowDomain(domain)
	counts := tagCounts.in(domain) | revised
	if err := r.checkComplete(counts); errors.Is(err, ErrBuilding) {
		return 0, false, nil
	} else if err != nil {
		return 0, false, err
	}

	count, err = r.tagCount(counts, domain, allTags)
	return count, err == nil, err
}

// Tags returns up to limit tags in alphabetical order, starting with the first one that sorts after the given tag.
// Each tag takes one seek, no matter how many links have it.
func Tags(db *store.DB, after string, limit int) (tags []string, err error) {
	r, err := db.Reader() // it skips the rows of deleted links
	if err != nil {
		return nil, err
	}
	defer r.Close()

	var from []byte
	if after != "" {
		from = append([]byte(after), 1)
	}

	for found := true; found && len(tags) < limit; {
		found = false
		err = r.Scan(store.LinkTags, from, nil, func(row, _ []byte) bool {
			tag, _, _ := bytes.Cut(row, []byte{0})
			tags, from, found = append(tags, string(tag)), append(bytes.Clone(tag), 1), true
			return false
		})
		if err != nil {
			return nil, err
		}
	}

	return tags, nil
}

// SumVisits returns the visits of the links in a domain that have a tag; "" means all domains,
// or all links. It returns an *IndexError until all links have been added up.
func SumVisits(db *store.DB, domain, tag string) (sum *pb.Visits, err error) {
	r, err := newReader(db)
	if err != nil {
		return nil, err
	}
	defer r.Close()

	tags, err := r.spellings(tag)
	if err := cmp.Or(r.checkComplete(visitSums), err); err != nil {
		return nil, err
	}

	// A link may have both spellings, so their sums cannot be added.
	err = visittable.EachSum(r.Reader, domain, tags[:1], func(_ string, v *pb.Visits) error {
		sum = v
		return nil
	})
	return sum, err
}

// TagTotal is the number of links with a tag, and of their visits.
type TagTotal struct{ Links, Visits, Bots uint64 }

// TagTotals returns the totals of each tag in a domain, or an *IndexError like SumVisits.
func TagTotals(db *store.DB, domain string, tags []string) (totals []TagTotal, err error) {
	r, err := newReader(db)
	if err != nil {
		return nil, err
	}
	defer r.Close()

	domain = r.narrowDomain(domain)
	counts, err := r.current(tagCounts.in(domain))
	if err := cmp.Or(r.checkComplete(visitSums), err); err != nil {
		return nil, err
	}

	err = visittable.EachSum(r.Reader, domain, tags, func(tag string, v *pb.Visits) error {
		links, err := r.tagCount(counts, domain, tag)
		totals = append(totals, TagTotal{links, v.Visits, v.Bots})
		return err
	})
	return totals, err
}
