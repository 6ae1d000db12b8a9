// Package lists returns pages of links and tags, and keeps their indexes in the table
// link_lists. It reads the tables of links, visits, owners and domains.
//
// [Indexes] updates the indexes when links change, and belongs to the goroutine that applies log entries. Any
// goroutine may call the functions that take a store.DB. Each call reads one consistent view of the store,
// and does a bounded amount of work, however many links there are.
package lists

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// KeyedLink is a link with its key.
type KeyedLink struct {
	Key  string
	Link *pb.Link
}

const (
	// maxVisited limits the number of links that are searched for one page. If few links match
	// Text, pages are short or even empty, but have a cursor.
	maxVisited = 20_000
	// maxLookedUp replaces maxVisited in other orders than by key, which read the links at random.
	maxLookedUp = 5000
	// tombstonesPerLink is the number of tombstones that cost as much as one link.
	tombstonesPerLink = 16
)

// Query selects a page of links.
type Query struct {
	LinkFilter
	Order Order
	After string // Page.Next of the previous page, in the same order
	Limit int
	// MayScan allows a search through all links if the index of each owner's keys is missing.
	MayScan bool
	Window  Window // Page.Total ignores it

	WithVisits, WithTotal bool

	// Stop ends the search with context.Canceled when it is closed. It may be nil.
	Stop <-chan struct{}
}

// Page is a page of links. If few candidates match, it can be short or empty although more
// pages follow.
type Page struct {
	Links []KeyedLink
	Next  string // "" on the last page
	Index uint64 // the page shows all changes up to this log index

	Visits []uint64 // of each link; only WithVisits
	Bots   []uint64 // among these
	Total  uint64   // the links on all pages; only WithTotal
	Exact  bool     // Total is not an estimate

	Positions []string // of each link in the order of the Window; only with one
	Progress  Progress
}

// listing is a running Read.
type listing struct {
	Query
	reader
	texts   []linkSearch
	folding spacerow.Folding
}

// Read returns a page of links. Its work is bounded, however many links there are. It returns
// an *IndexError if it needs an index that is not complete.
func Read(db *store.DB, folding spacerow.Folding, q Query) (Page, error) {
	if q.Order > ByPeople {
		return Page{}, fmt.Errorf("fsm: unknown order %d", q.Order)
	}

	r, err := newReader(db)
	if err != nil {
		return Page{}, err
	}
	defer r.Close()

	q.Domain = r.narrowDomain(q.Domain)
	l := &listing{q, r, q.searches(), folding}
	var list Page
	if err := l.fill(&list); err != nil {
		return Page{}, err
	}
	return list, nil
}

func (l *listing) fill(list *Page) error {
	s, err := l.chooseSource()
	if err != nil {
		return err
	}

	most := maxVisited
	if l.Order != ByKey {
		most = maxLookedUp
	}

	var read int
	var failed error
	list.Next, err = l.search(s, l.After, most, func(key []byte, link *pb.Link) bool {
		if len(list.Links) == l.Limit {
			return false
		}
		read++
		if link != nil {
			failed = l.add(list, string(key), link)
		}
		return failed == nil
	})
	if err := cmp.Or(err, failed); err != nil {
		return err
	}

	if list.Progress, err = l.progress(s, list, read); err != nil {
		return err
	}

	if l.WithVisits {
		list.Visits, list.Bots = make([]uint64, len(list.Links)), make([]uint64, len(list.Links))
		for i := 0; i < len(list.Links) && err == nil; i++ {
			var total visittable.Count
			total, err = l.visits(list.Links[i].Key)
			list.Visits[i], list.Bots[i] = total.Visits, total.Bots
		}
	}

	if l.WithTotal && err == nil {
		list.Total, list.Exact, err = l.total(s)
	}
	return err
}

// search reads the links of s in order, starting after the given position, and calls the callback for each. For a
// link that does not match the query, the callback gets the key and a nil link.
//
// search stops when the callback returns false, or after reading the given maximum number of links. Deleted links are
// skipped, but count a little toward that maximum (see tombstonesPerLink). search returns the position after which
// the next call should continue, or "" if no links are left.
func (l *listing) search(s source, after string, most int, take func(key []byte, link *pb.Link) bool) (next string, err error) {
	left, last := most*tombstonesPerLink, []byte(nil)
	var failed error
	err = l.each(s, after, func(position, key, row []byte) bool {
		select {
		case <-l.Stop:
			failed = context.Canceled
			return false
		default:
		}

		link, deleted, err := l.match(s, key, row)
		if link != nil && s.rest != nil {
			var placed bool
			placed, err = l.isAt(position, key, link)
			if !placed {
				link = nil
			}
		}

		if err != nil || left <= 0 || !deleted && !take(key, link) {
			next, failed = string(last), err
			return false
		}

		last = append(last[:0], position...)
		if deleted {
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

// ErrBuilding means that a list needs an index that is not complete.
var ErrBuilding = errors.New("the index for this list is being built")

// IndexError is an ErrBuilding with details.
type IndexError struct {
	Index   uint32 // for BuildIndex
	Started bool
	Percent int // 0 to 99
}

func (e *IndexError) Error() string {
	return fmt.Sprintf("%v: %d%% done; try again soon", ErrBuilding, e.Percent)
}

func (e *IndexError) Unwrap() error { return ErrBuilding }
