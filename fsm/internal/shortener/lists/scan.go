package lists

import (
	"strings"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// There are two ways to search the links in an order other than by key, such as newest first:
//
//   - Follow the index of that order, and look up each link. A lookup takes 20 to 40 times as long as reading
//     the link in a scan, but the search can stop once it has enough matches.
//   - Scan all links by key, and sort the matches. This search cannot stop early.
//
// So a caller starts with the index, and switches to a scan if the search takes long: after it has read
// Progress.ScanAfter links. The scan should not return the matches that the caller already has, so the caller can
// limit the scan with a Window. For example, a search from newest to oldest has reached the links from March. The
// Window then selects only the links that are older.
const (
	// linksPerLookup limits the lookups to about a third of the time of a scan.
	linksPerLookup = 100
	// minLookups are so few that a scan is not worth its risk of being slower.
	minLookups = 50_000
)

// Progress describes the work for a page that has skipped links and is not the last one. For other
// pages, it is zero.
type Progress struct {
	Read       uint64 // the links that were read for this page
	Candidates uint64 // about how many links all pages together read
	// ScanAfter advises a scan by key once the caller's pages have read so many links. It is 0 if
	// a scan would not help.
	ScanAfter uint64
}

// progress returns the Progress of a page, for which so many links of a source were read.
func (l *listing) progress(s source, page *Page, read int) (Progress, error) {
	if page.Next == "" || read == len(page.Links) || len(l.Keys) > 0 {
		return Progress{}, nil
	}

	links, err := l.linksIn(l.Domain)
	if err != nil {
		return Progress{}, err
	}

	p := Progress{Read: uint64(read), Candidates: links}
	if len(page.Links) < l.Limit && !l.Order.isByKeyAfter(page.Next) {
		p.ScanAfter = max(links/linksPerLookup, minLookups)
	}

	// An owner's counter includes other domains, which the caller may not be allowed to see.
	if s.index.scope() != ofAll && (l.Owner == "" || l.Domain == "") {
		p.Candidates, _, err = l.counter(s)
	}
	return p, err
}

// isByKeyAfter reports whether the links after a position are in the order of their keys, as those
// without visits are.
func (o Order) isByKeyAfter(position string) bool {
	return o == ByKey || o.hasVisits() && strings.HasPrefix(position, rank(0))
}

// Window narrows a list by key to the links between two positions of another order. The zero value
// leaves the list as it is.
type Window struct {
	Order  Order
	After  string // a Page.Next or one of Page.Positions; "" for the start
	Before string // the same; "" for the end
}

func (w Window) isSet() bool { return w.Order != ByKey }

func (w Window) contains(position string) bool {
	return position > w.After && (w.Before == "" || position < w.Before)
}

// add appends a link to a page, unless it is outside the query's window.
func (l *listing) add(page *Page, key string, link *pb.Link) (err error) {
	if l.Window.isSet() {
		var visits visittable.Count
		if l.Window.Order.hasVisits() {
			if visits, err = l.visits(key); err != nil {
				return err
			}
		}

		position := string(l.Window.Order.appendPosition(nil, key, link, visits))
		if !l.Window.contains(position) {
			return nil
		}
		page.Positions = append(page.Positions, position)
	}

	page.Links = append(page.Links, KeyedLink{key, link})
	return nil
}
