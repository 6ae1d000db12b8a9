package shlink

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// pageNumber is a page number (from 1) and a page size.
type pageNumber struct {
	page, size int
	reduced    bool // the client asked for a larger page
}

// newPageNumber refuses pages beyond maxItems. Scripts ask for a huge first page to get all
// items, so it reduces that page instead; see check.
func newPageNumber(page, size int) (pageNumber, error) {
	p := pageNumber{page, min(size, maxItems), size > maxItems}
	if p.page > maxItems/p.size {
		return p, errDeepPage
	}
	return p, nil
}

// check refuses a reduced page that cannot hold all items.
func (p pageNumber) check(total int) error {
	if p.reduced && total > p.size {
		return errDeepPage
	}
	return nil
}

// readPage parses page and itemsPerPage. An itemsPerPage of -1 means all items.
func readPage(query url.Values, size int) (p pageNumber, err error) {
	p = pageNumber{page: 1, size: size}
	for _, row := range []struct {
		name string
		into *int
	}{{"page", &p.page}, {"itemsPerPage", &p.size}} {
		if query.Get(row.name) == "" {
			continue
		}
		n, err := strconv.Atoi(query.Get(row.name))
		if err != nil || n < 1 && !(n == -1 && row.into == &p.size) {
			return p, problem.Invalidf("%s %.20q: want a positive whole number", row.name, query.Get(row.name)).About(row.name)
		}
		*row.into = n
	}

	if p.size == -1 {
		p.size = maxItems
	}
	return newPageNumber(p.page, p.size)
}

// readWord parses a parameter that must be one of words. The first word is the default.
func readWord(query url.Values, name string, words ...string) (string, error) {
	word := query.Get(name)
	switch {
	case word == "":
		return words[0], nil
	case !slices.Contains(words, word):
		return "", problem.Invalidf("%s %.40q: want %s", name, word, strings.Join(words, " or ")).About(name)
	}
	return word, nil
}

// readFlag parses a parameter that is true or false.
func readFlag(query url.Values, name string) (bool, error) {
	word, err := readWord(query, name, "false", "true", "0", "1")
	return word == "true" || word == "1", err
}

// listFilter defines which links a list contains, and their order.
type listFilter struct {
	tags     []string // links with any of them
	text     string
	named    []string // domains whose names contain text, so that all their links match
	keep     []func(*pb.Link) bool
	order    func(a, b countedLink) int // nil: byShortCode
	byVisits bool
	indexed  fsm.ListQuery // the order, if it has an index, and the dates
}

// byKey orders links by domain and short code. The indexes order ties in this way.
func byKey(a, b countedLink) int { return strings.Compare(a.Key, b.Key) }

func byShortCode(a, b countedLink) int {
	_, x := fsm.SplitID(a.Key)
	_, y := fsm.SplitID(b.Key)
	return cmp.Or(strings.Compare(x, y), byKey(a, b))
}

// orders are the possible orders of a list.
var orders = map[string]func(a, b countedLink) int{
	"shortCode":   byShortCode,
	"longUrl":     func(a, b countedLink) int { return strings.Compare(a.Link.Url, b.Link.Url) },
	"title":       func(a, b countedLink) int { return strings.Compare(a.Link.Title, b.Link.Title) },
	"dateCreated": func(a, b countedLink) int { return cmp.Compare(a.Link.CreatedAt, b.Link.CreatedAt) },
	"visits":      func(a, b countedLink) int { return cmp.Compare(a.visits.GetVisits(), b.visits.GetVisits()) },
	"nonBotVisits": func(a, b countedLink) int {
		return cmp.Compare(a.visits.GetVisits()-a.visits.GetBots(), b.visits.GetVisits()-b.visits.GetBots())
	},
}

// indexedOrders have an index for the direction DESC.
var indexedOrders = map[string]fsm.Order{"dateCreated": fsm.ByNewest, "visits": fsm.ByVisits}

// legacyOrders are names from earlier versions of Shlink.
var legacyOrders = map[string]string{"visitsCount": "visits", "visitCount": "visits", "originalUrl": "longUrl"}

// orderOf returns the orderBy parameter. Before version 3, Shlink's clients wrote
// orderBy[title]=DESC.
func orderOf(query url.Values) string {
	for _, key := range slices.Sorted(maps.Keys(query)) { // of several, all pages must use the same one
		if name, ok := strings.CutPrefix(key, "orderBy["); ok {
			return strings.TrimSuffix(name, "]") + "-" + query.Get(key)
		}
	}
	return query.Get("orderBy")
}

func (f *listFilter) readOrder(text string) error {
	name, direction, given := strings.Cut(text, "-")
	name = cmp.Or(legacyOrders[name], name)
	order := orders[name]
	if order == nil || given && direction != "ASC" && direction != "DESC" {
		return problem.Invalidf("orderBy %.40q: want shortCode, dateCreated, longUrl, title, visits or nonBotVisits, with -ASC or -DESC", text).About("orderBy")
	}

	f.byVisits = strings.HasSuffix(strings.ToLower(name), "visits")
	switch {
	case direction == "DESC":
		f.indexed.Order = indexedOrders[name]
		f.order = func(a, b countedLink) int { return cmp.Or(order(b, a), byKey(a, b)) }
	case name != "shortCode":
		f.order = func(a, b countedLink) int { return cmp.Or(order(a, b), byKey(a, b)) }
	}
	return nil
}

func readListFilter(query url.Values, now time.Time) (f listFilter, err error) {
	f.text = query.Get("searchTerm")
	if len(f.text) > request.MaxFilter {
		return f, problem.Invalidf("searchTerm: at most %d bytes", request.MaxFilter).About("searchTerm")
	}

	tags, all, err := readTags(query, "tags", "tagsMode")
	if err != nil {
		return f, err
	}

	f.tags = spellingsOf(tags)
	if all && len(tags) > 1 {
		f.tags = spellingsOf(tags[:1])
		wanted := newTagFilter(tags, true)
		f.keep = append(f.keep, func(l *pb.Link) bool { return wanted.match(l) })
	}

	without, all, err := readTags(query, "excludeTags", "excludeTagsMode")
	if err != nil {
		return f, err
	}
	if len(without) > 0 {
		unwanted := newTagFilter(without, all)
		f.keep = append(f.keep, func(l *pb.Link) bool { return !unwanted.match(l) })
	}

	if order := orderOf(query); order != "" {
		if err := f.readOrder(order); err != nil {
			return f, err
		}
	}
	return f, f.readState(query, now.UnixMilli())
}

// readState parses the filters for times and visits. Clients know when a link was created only
// to the second.
func (f *listFilter) readState(query url.Values, now int64) error {
	for name, keep := range map[string]func(l *pb.Link, at int64) bool{
		"startDate": func(l *pb.Link, at int64) bool { return l.CreatedAt/1000 >= at/1000 },
		"endDate":   func(l *pb.Link, at int64) bool { return l.CreatedAt/1000 <= at/1000 },
	} {
		text := query.Get(name)
		at, err := parseTime(name, &text)
		if err != nil {
			return err
		}

		if *at != 0 {
			f.keep = append(f.keep, func(l *pb.Link) bool { return keep(l, *at) })
			if second := *at / 1000 * 1000; name == "startDate" {
				f.indexed.CreatedSince = second
			} else {
				f.indexed.CreatedBefore = second + 1000
			}
		}
	}

	for name, keep := range map[string]func(*pb.Link) bool{
		"excludeMaxVisitsReached": func(l *pb.Link) bool { return l.MaxVisits == 0 || l.Visits < l.MaxVisits },
		"excludePastValidUntil":   func(l *pb.Link) bool { return l.ExpiresAt == 0 || l.ExpiresAt > now },
	} {
		exclude, err := readFlag(query, name)
		if err != nil {
			return err
		}
		if exclude {
			f.keep = append(f.keep, keep)
		}
	}

	return nil
}
