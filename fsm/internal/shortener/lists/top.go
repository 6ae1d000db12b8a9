package lists

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/store"
)

// maxRanked limits the links that the search for top links looks up at random.
const maxRanked = 10_000

// ranking is a running search for the top links of a range.
type ranking struct {
	VisitsQuery
	counter *visittable.LinkCounter
	top     []VisitedLink
	seen    map[string]bool // in the order by visits
	least   uint64          // the visits that a further link needs for a place
	most    uint64          // the visits that it can have
}

// rank finds the links with the most visits in a time range. There is no index for each range, because every visit
// would have to update it. Instead, rank goes through the links in descending order of their all-time visits, and
// stops when no remaining link can enter the ranking (Fagin's threshold algorithm). For example, in a search for
// the top ten, the link in tenth place so far has 500 visits in the range. A link with at most 500 visits in total
// cannot beat that, so rank stops at the first such link.
//
// If rank has not finished after maxRanked links, as can happen after an import or a mailing, it scans the whole
// table of visits instead.
func (l *listing) rank(s source, q VisitsQuery, counter *visittable.LinkCounter) (VisitsPage, error) {
	r := &ranking{VisitsQuery: q, counter: counter, seen: map[string]bool{}, least: 1}
	if decided, err := l.offerMostVisited(r, s); decided || err != nil {
		return VisitsPage{Links: r.top}, err
	}

	for _, ids := range idRanges(l.Domain) {
		if stopped, err := l.scanVisits(r, s.name, ids); stopped || err != nil {
			return VisitsPage{Links: r.top, Unranked: r.most}, err
		}
	}
	return VisitsPage{Links: r.top}, nil
}

// offerMostVisited searches for the links with the most visits in a time range, and collects them in r. It tries
// the links in descending order of their all-time visits, which it reads from an index. It reads a link itself
// only if the link has enough visits to enter the ranking.
//
// decided is true if the ranking is final, because no remaining link can enter it. It is false if the search gave
// up before that.
func (l *listing) offerMostVisited(r *ranking, s source) (decided bool, err error) {
	prefix := string(s.index.appendPrefix(nil, l.Domain, s.name))
	decided = true

	var failed error
	err = l.Scan(store.LinkLists, []byte(prefix), []byte(prefix+rank(0)), func(indexed, _ []byte) bool {
		position := indexed[len(prefix):]
		total, key := ^binary.BigEndian.Uint64(position), position[rankSize:]
		if total < r.least {
			return false
		}
		if len(r.seen) == maxRanked || len(r.seen) > 0 && r.isStopped() {
			decided = false
			return false
		}
		r.seen[string(key)] = true
		r.most = total

		var row []byte
		row, _, failed = l.Get(store.LinkVisits, key)
		if failed == nil {
			failed = l.offerRow(r, key, row)
		}
		return failed == nil
	})
	return decided, cmp.Or(err, failed)
}

// scanVisits offers the links in a range of IDs that the ranking has not seen, as long as one
// can have a place.
func (l *listing) scanVisits(r *ranking, tag string, ids idRange) (stopped bool, err error) {
	var failed error
	err = l.eachVisited(tag, ids, func(key, row []byte) bool {
		if r.most < r.least {
			return false
		}
		stopped = r.isStopped()
		if stopped {
			return false
		}

		if visittable.MayReach(row, r.least) && !r.seen[string(key)] {
			failed = l.offerRow(r, key, row)
		}
		return failed == nil
	})

	return stopped, cmp.Or(err, failed)
}

// eachVisited calls visit with the link_visits rows of the links that have the given tag and whose IDs are in the
// given range. An empty tag means all links. visit may also get links without the tag.
//
// If the tag is empty or most links have it, eachVisited simply scans all rows in the range, without checking tags.
// For a rarer tag, eachVisited looks up the tag's links one by one, and passes an empty row for a link without
// visits.
func (l *listing) eachVisited(tag string, ids idRange, visit func(key, row []byte) bool) error {
	counts, _ := l.current(tagCounts.in(l.Domain)) // incomplete counts only cost time
	links, failed := l.tagCount(counts, l.Domain, tag)
	if failed != nil {
		return failed
	}
	if tag == "" || links > l.state.Links/2 {
		return l.Scan(store.LinkVisits, []byte(ids.from), []byte(ids.to), visit)
	}

	keyAt := len(schema.TagKey(tag, ""))
	err := l.Scan(store.LinkTags, schema.TagKey(tag, ids.from), schema.TagKey(tag, ids.to), func(tagged, _ []byte) bool {
		var row []byte
		row, _, failed = l.Get(store.LinkVisits, tagged[keyAt:])
		return failed == nil && visit(tagged[keyAt:], row)
	})
	return cmp.Or(err, failed)
}

// offerRow offers the link of a row of visits, if it has one that matches.
func (l *listing) offerRow(r *ranking, key, row []byte) error {
	count, err := r.counter.CountRow(string(key), row, r.least)
	if err != nil || r.score(count) < r.least {
		return err
	}

	row, ok, err := l.Get(store.Links, key)
	if !ok {
		return err
	}

	link, _, err := l.match(source{}, key, row)
	if link != nil {
		r.offer(VisitedLink{KeyedLink{string(key), link}, count})
	}
	return err
}

func (r *ranking) isStopped() bool {
	select {
	case <-r.Stop:
		return true
	default:
		return false
	}
}

func (r *ranking) score(c visittable.LinkCount) uint64 {
	if r.WithoutBots {
		return c.InRange.People()
	}
	return c.InRange.Visits
}

// offer gives a link its place, if it has one, after those with as many visits.
func (r *ranking) offer(link VisitedLink) {
	if r.score(link.LinkCount) < r.least {
		return
	}
	at, _ := slices.BinarySearchFunc(r.top, r.score(link.LinkCount)-1, func(l VisitedLink, less uint64) int {
		return cmp.Compare(less, r.score(l.LinkCount))
	})
	r.top = slices.Insert(r.top, at, link)
	if len(r.top) >= r.Limit {
		r.top = r.top[:r.Limit]
		r.least = r.score(r.top[r.Limit-1].LinkCount) + 1
	}
}
