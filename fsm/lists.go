package fsm

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// KeyedLink is a link with its key.
type KeyedLink struct {
	Key  string
	Link *pb.Link
}

// LinkQuery selects a page of links, ordered by key.
type LinkQuery struct {
	After string // only keys after this one; "" starts at the first
	Limit int
	Tag   string // only links with this tag
	Text  string // only links whose key, URL, title or a tag contains this text, ignoring case

	Domain string // as in LinkFilter
}

const (
	// maxVisited limits the number of links that are searched for one page. If few links match Text, pages
	// are short or even empty, but have a cursor.
	maxVisited = 20_000
	// maxLookedUp replaces maxVisited in other orders than by key, which read the links at random.
	maxLookedUp = 5000
	// tombstonesPerLink is the number of tombstones that cost as much as one link.
	tombstonesPerLink = 16
)

// Links returns a page and the key after which the next page starts, or "" on the last page.
func (m *Machine) Links(q LinkQuery) (page []KeyedLink, next string, err error) {
	query := ListQuery{LinkFilter: LinkFilter{Texts: []string{q.Text}, Domain: q.Domain}, After: q.After, Limit: q.Limit}
	if q.Tag != "" {
		query.Tags = []string{q.Tag}
	}
	list, err := m.List(query)
	return list.Links, list.Next, err
}

// ListQuery selects a page of links.
type ListQuery struct {
	LinkFilter
	Order Order
	After string // List.Next of the previous page, in the same order
	Limit int
	// MayScan allows a search through all links if the index of each owner's keys is missing.
	MayScan bool

	WithVisits, WithTotal bool
}

// List is a page of links. If few candidates match, it can be short or empty although more pages follow.
type List struct {
	Links []KeyedLink
	Next  string // "" on the last page
	Index uint64 // the page shows all changes up to this log index

	Visits []uint64 // of each link; only WithVisits
	Total  uint64   // the links on all pages; only WithTotal
	Exact  bool     // Total is not an estimate
}

// listing is a running List.
type listing struct {
	ListQuery
	listReader
	texts   []linkSearch
	folding spacerow.Folding
}

// List returns a page of links. Its work is bounded, however many links there are. It returns an *IndexError if
// it needs an index that is not complete.
func (m *Machine) List(q ListQuery) (List, error) {
	if q.Order > ByVisits {
		return List{}, fmt.Errorf("fsm: unknown order %d", q.Order)
	}
	list := List{Index: m.Applied()}
	q.MayScan = q.MayScan || m.Version() < cmdset.ListIndexes
	r, err := m.db.Reader()
	if err != nil {
		return List{}, err
	}
	defer r.Close()
	if q.Domain, err = (listReader{r}).narrowing(q.Domain); err != nil {
		return List{}, err
	}
	l := &listing{q, listReader{r}, q.searches(), *m.readFolding.Load()}
	if err := l.fill(&list); err != nil {
		return List{}, err
	}
	return list, nil
}

func (l *listing) fill(list *List) error {
	s, err := l.chooseSource()
	if err != nil {
		return err
	}
	most := maxVisited
	if l.Order != ByKey {
		most = maxLookedUp
	}
	list.Next, err = l.search(s, l.After, most, func(key []byte, link *pb.Link) bool {
		if len(list.Links) == l.Limit {
			return false
		}
		if link != nil {
			list.Links = append(list.Links, KeyedLink{string(key), link})
		}
		return true
	})
	if l.WithVisits {
		list.Visits = make([]uint64, len(list.Links))
		for i := 0; i < len(list.Links) && err == nil; i++ {
			list.Visits[i], err = l.visits(list.Links[i].Key)
		}
	}
	if l.WithTotal && err == nil {
		list.Total, list.Exact, err = l.total(s)
	}
	return err
}

// search offers up to most links of a source to take, as nil if they do not match, until take refuses one. It
// returns the position after which to continue, or "" at the end.
func (l *listing) search(s source, after string, most int, take func(key []byte, link *pb.Link) bool) (next string, err error) {
	left, last := most*tombstonesPerLink, []byte(nil)
	var failed error
	err = l.each(s, after, func(position, key, row []byte) bool {
		link, deleted, err := l.match(key, row)
		if err != nil || left <= 0 || !deleted && !take(key, link) {
			next, failed = string(last), err
			return false
		}
		if last = append(last[:0], position...); deleted {
			left--
		} else {
			left -= tombstonesPerLink
		}
		return true
	})
	return next, cmp.Or(err, failed)
}

// successor returns the smallest key greater than key, or nil for an empty key.
func successor(key []byte) []byte {
	if len(key) == 0 {
		return nil
	}
	return append(bytes.Clone(key), 0)
}
