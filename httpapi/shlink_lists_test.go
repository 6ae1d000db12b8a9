package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// library is a node with many links.
type library struct {
	fakenode.Node
	links []fsm.KeyedLink // by key
	tags  []string        // in order
	calls atomic.Int64
}

func (l *library) List(_ context.Context, _ cluster.Level, q fsm.ListQuery) (page fsm.List, err error) {
	l.calls.Add(1)
	at, _ := slices.BinarySearchFunc(l.links, q.After, func(link fsm.KeyedLink, key string) int {
		return strings.Compare(link.Key, key+"\x00")
	})
	for _, link := range l.links[at:] {
		if q.After != "" && link.Key <= q.After ||
			len(q.Tags) > 0 && !slices.Contains(link.Link.Tags, q.Tags[0]) ||
			!strings.Contains(link.Link.Url, strings.Join(q.Texts, "")) {
			continue
		}
		if len(page.Links) == q.Limit {
			page.Next = page.Links[q.Limit-1].Key
			return page, nil
		}
		page.Links = append(page.Links, link)
	}
	return page, nil
}

func (l *library) Tags(_ context.Context, _ cluster.Level, after string, limit int) ([]string, error) {
	at, found := slices.BinarySearch(l.tags, after)
	if found {
		at++
	}
	return slices.Clone(l.tags[at:min(at+limit, len(l.tags))]), nil
}

func (l *library) Counts(context.Context, cluster.Level) (cluster.Counts, error) {
	return cluster.Counts{Links: uint64(len(l.links)), Misses: 9}, nil
}

func (l *library) Visits(_ context.Context, level cluster.Level, key string) (string, *pb.Visits, error) {
	if level != cluster.Local {
		return key, nil, fmt.Errorf("level %d", level)
	}
	if key == "l00004" {
		return key, nil, fsm.ErrLinkNotFound // deleted in the meantime
	}
	return key, &pb.Visits{Visits: uint64(key[5]-'0'+1) * 10, Bots: uint64('9' - key[5])}, nil
}

// newLargeFakeLibrary returns a library with more than shlinkWalk links, which it shares with other tests.
func newLargeFakeLibrary() *library {
	l := newFakeLibrary(0)
	l.links = manyLinks()
	return l
}

var manyLinks = sync.OnceValue(func() []fsm.KeyedLink { return newFakeLibrary(102_000).links })

// newFakeLibrary returns a node with links l00000 and so on. Links with higher numbers are older.
func newFakeLibrary(n int) *library {
	l := &library{Node: fakenode.Node{Name: "n1"}, tags: []string{"Even", "rare", "three"}}
	for i := range n {
		link := &pb.Link{Url: fmt.Sprintf("https://%d.example/", (i*7)%n), CreatedAt: fakenode.Now.UnixMilli() - int64(i)*1000}
		if i%2 == 0 {
			link.Tags = append(link.Tags, "Even")
		}
		if i%3 == 0 {
			link.Tags = append(link.Tags, "three")
		}
		if i == 5 {
			link.Tags = append(link.Tags, "rare")
			link.MaxVisits, link.Visits = 2, 2
		}
		if i == 6 {
			link.ExpiresAt = 1
		}
		l.links = append(l.links, fsm.KeyedLink{Key: fmt.Sprintf("%c%05d", 'l'+rune(i/100_000), i%100_000), Link: link})
	}
	return l
}

func serverOf(t *testing.T, service Service) *Server {
	s, err := New(Config{Service: service, Open: true})
	check.NoError(t, err)
	return s
}

// shlinkPage is a page of a list in Shlink's API.
type shlinkPage[T any] struct {
	Data       []T
	Pagination struct{ CurrentPage, PagesCount, ItemsInCurrentPage, TotalItems int }
}

// list summarizes a list in a line: the last digits of its short codes, page/pages, and the total.
func (e exchange) list() string {
	e.t.Helper()
	e.wantStatus(200)
	var answer struct {
		ShortURLs shlinkPage[struct{ ShortCode string }] `json:"shortUrls"`
	}
	if err := json.Unmarshal(e.Body.Bytes(), &answer); err != nil {
		e.t.Fatal(err)
	}
	list := answer.ShortURLs
	var codes []string
	for _, u := range list.Data {
		codes = append(codes, strings.TrimLeft(u.ShortCode[1:5], "0")+u.ShortCode[5:])
	}
	if list.Pagination.ItemsInCurrentPage != len(codes) {
		e.t.Errorf("got %+v, want %d items in the page", list.Pagination, len(codes))
	}
	return fmt.Sprintf("%s %d/%d %d", strings.Join(codes, ","), list.Pagination.CurrentPage, list.Pagination.PagesCount, list.Pagination.TotalItems)
}

// listShortURLs asks in virtual time, so that a long walk on a slow machine does not reach the request's deadline.
func listShortURLs(t *testing.T, s *Server, query string) (e exchange) {
	check.Bubble(t, func(t *testing.T) { e = send(t, s, "GET", "/rest/v3/short-urls?"+query, "") })
	e.t = t
	return e
}

func TestListShortURLs(t *testing.T) {
	t.Skip("has yet to move from the fake node to a real one")
	few, many, most := serverOf(t, newFakeLibrary(13)), serverOf(t, newFakeLibrary(12_000)), serverOf(t, newLargeFakeLibrary())
	for i, row := range []struct {
		server      *Server
		query, want string
	}{
		{few, "", "0,1,2,3,4,5,6,7,8,9 1/2 13"},
		{few, "page=2", "10,11,12 2/2 13"},
		{few, "page=3", " 3/3 13"},
		{few, "itemsPerPage=-1", "0,1,2,3,4,5,6,7,8,9,10,11,12 1/1 13"},
		{few, "itemsPerPage=13", "0,1,2,3,4,5,6,7,8,9,10,11,12 1/1 13"},
		{few, "page=4&itemsPerPage=3", "9,10,11 4/5 13"},
		{few, "orderBy=shortCode-DESC&itemsPerPage=3", "12,11,10 1/5 13"},
		{few, "orderBy=dateCreated-ASC&itemsPerPage=3&page=2", "9,8,7 2/5 13"},
		{few, "orderBy=dateCreated-DESC&itemsPerPage=3", "0,1,2 1/5 13"},
		{few, "orderBy=visits-DESC&itemsPerPage=4", "9,8,7,6 1/4 13"},
		{few, "orderBy=nonBotVisits&itemsPerPage=2", "4,0 1/7 13"},
		{few, "orderBy=longUrl&itemsPerPage=3", "0,2,7 1/5 13"},
		{few, "tags[]=Even&itemsPerPage=4", "0,2,4,6 1/2 7"},
		{few, "tags[]=Even", "0,2,4,6,8,10,12 1/1 7"},
		{few, "tags[]=Even&tags[]=three", "0,2,3,4,6,8,9,10,12 1/1 9"},
		{few, "tags[]=Even&tags[]=three&tagsMode=all", "0,6,12 1/1 3"},
		{few, "tags[]=nope", " 1/1 0"},
		{few, "excludeTags[]=Even&excludeTags[]=three", "1,5,7,11 1/1 4"},
		{few, "excludeTags[]=Even&excludeTags[]=three&excludeTagsMode=all&itemsPerPage=5", "1,2,3,4,5 1/2 10"},
		{few, "excludeMaxVisitsReached=true&excludePastValidUntil=true&itemsPerPage=-1", "0,1,2,3,4,7,8,9,10,11,12 1/1 11"},
		{few, "startDate=2026-03-04T05:06:04Z&endDate=2026-03-04T05:06:06.089Z", "1,2,3 1/1 3"},
		{few, "searchTerm=12.example", "11 1/1 1"},
		{few, "domain=DEFAULT&itemsPerPage=1&consistency=local", "0 1/13 13"},
		{many, "itemsPerPage=2", "0,1 1/6000 12000"},
		{many, "page=1000", "9990,9991,9992,9993,9994,9995,9996,9997,9998,9999 1000/1200 12000"},
		{many, "tags[]=three&orderBy=dateCreated-ASC&itemsPerPage=2", "11997,11994 1/2000 4000"},
		{many, "orderBy=dateCreated-ASC&itemsPerPage=3", "11999,11998,11997 1/4000 12000"},
		{many, "orderBy=dateCreated-ASC&itemsPerPage=4&page=2500", "2003,2002,2001,2000 2500/3000 12000"},
		{many, "orderBy=visits-DESC&itemsPerPage=3&page=2", "39,49,59 2/4000 12000"},
		{many, "orderBy=longUrl-ASC&searchTerm=1199&itemsPerPage=3", "8457,10457,8570 1/4 12"},
		{many, "tags[]=three&tags[]=Even&orderBy=dateCreated-ASC&itemsPerPage=3", "11998,11997,11996 1/2667 8000"},
		{many, "tags[]=Even&tags[]=three&tags[]=rare&tagsMode=any&searchTerm=https&itemsPerPage=2", "0,2 1/4001 8001"},
		{many, "startDate=2100-01-01T00:00:00Z", " 1/1 0"},
		{most, "page=1000", "9990,9991,9992,9993,9994,9995,9996,9997,9998,9999 1000/10200 102000"},
		{many, "searchTerm=https&orderBy=dateCreated-DESC&itemsPerPage=2", "0,1 1/6000 12000"},
		{many, "searchTerm=https&orderBy=visits-DESC&itemsPerPage=2", "9,19 1/6000 12000"},
		{many, "searchTerm=https&orderBy=title-ASC&itemsPerPage=2", "0,1 1/6000 12000"},
		{many, "tags[]=rare", "5 1/1 1"},
		{many, "tags[]=Even&itemsPerPage=2&page=2", "4,6 2/3000 6000"},
		{many, "searchTerm=1199&itemsPerPage=3", "1713,1714,3428 1/4 12"},
		{most, "tags[]=Even&itemsPerPage=2", "0,2 1/10000 20000"}, // the maximum number of links counted
		{many, "tags[]=rare&tags[]=Even&itemsPerPage=2", "0,2 1/3001 6001"},
	} {
		if testing.Short() && row.server != few && i%8 != 0 {
			continue
		}
		t.Run(row.query, func(t *testing.T) {
			if got := listShortURLs(t, row.server, row.query).list(); got != row.want {
				t.Errorf("%s, want %s", got, row.want)
			}
		})
	}
	for query, element := range map[string]string{
		"page=0": "page", "page=x": "page", "page=-1": "page", "itemsPerPage=0": "itemsPerPage", "itemsPerPage=-2": "itemsPerPage",
		"orderBy=dateCreated-UP": "orderBy", "orderBy=nope": "orderBy", "orderBy=title-": "orderBy", "tagsMode=some": "tagsMode",
		"excludeTags[]=%00": "excludeTags", "startDate=yesterday": "startDate", "excludePastValidUntil=maybe": "excludePastValidUntil",
		"domain=other.example": "domain", "apiKeyName=me": "apiKeyName", "tags=a": "tags", "searchTerm=" + strings.Repeat("x", 257): "searchTerm",
	} {
		t.Run(query, func(t *testing.T) {
			listShortURLs(t, few, query).wantShlink(400, "invalid-data", element)
		})
	}
	for _, target := range []string{"short-urls?tags[]=%zz", "short-urls?searchTerm=50%", "tags?searchTerm=a;b", "tags/stats?searchTerm=%"} {
		send(t, few, "GET", "/rest/v3/"+target, "").wantShlink(400, "invalid-data") // ignoring it would return a list of all links
	}
	tooFar := []string{"page=1001", "itemsPerPage=10001", "page=4611686018427387905", "orderBy=dateCreated-DESC", "orderBy=visits", "startDate=2100-01-01T00:00:00Z",
		"searchTerm=https&orderBy=title"}
	for _, query := range orShort(tooFar, tooFar[:3]) {
		t.Run(query, func(t *testing.T) {
			listShortURLs(t, most, query).wantShlink(501, "urn:kgs:problem:not_supported")
		})
	}
}

// A client that creates many tags does not take the list of tags from the others.
func TestShlinkManyTags(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newFakeLibrary(13)
		s := serverOf(t, node)
		list := func(query string, parts ...string) {
			t.Helper()
			e := send(t, s, "GET", "/rest/v3/tags?"+query, "").wantStatus(200)
			for _, part := range parts {
				if !strings.Contains(e.Body.String(), part) {
					t.Errorf("%q lacks %s: %.200s", query, part, e.Body)
				}
			}
		}
		for i := range 12_000 {
			node.tags = append(node.tags, fmt.Sprintf("x%05d", i))
		}
		list("", `"data":["Even","rare","three","x00000",`, `"pagesCount":2,"itemsPerPage":10000,"itemsInCurrentPage":10000,"totalItems":12003}`)
		list("searchTerm=E", `"data":["Even","rare","three"],`)
		list("searchTerm=11999", `"data":["x11999"],`)
		list("orderBy=tag-DESC&itemsPerPage=1", `"data":["x11999"],`)
		for i := 12_000; i < maxTagWalk; i++ {
			node.tags = append(node.tags, fmt.Sprintf("x%05d", i))
		}
		list("")
		list("searchTerm=R&itemsPerPage=2", `"data":["rare","three"],`)
		for _, query := range []string{"searchTerm=R", "orderBy=tag-DESC&itemsPerPage=1"} {
			send(t, s, "GET", "/rest/v3/tags?"+query, "").wantShlink(501, "urn:kgs:problem:not_supported")
		}
	})
}

func TestShlinkTagsAndVisits(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverOf(t, newFakeLibrary(13))
		send(t, s, "GET", "/rest/v3/tags", "").wantStatus(200).
			wantBody(`{"tags":{"data":["Even","rare","three"],"pagination":{"currentPage":1,"pagesCount":1,"itemsPerPage":10000,"itemsInCurrentPage":3,"totalItems":3}}}` + "\n")
		send(t, s, "GET", "/rest/v3/tags?searchTerm=E&orderBy=tag-DESC&page=2&itemsPerPage=2", "").wantStatus(200).
			wantBody(`{"tags":{"data":["Even"],"pagination":{"currentPage":2,"pagesCount":2,"itemsPerPage":2,"itemsInCurrentPage":1,"totalItems":3}}}` + "\n")
		send(t, s, "GET", "/rest/v3/tags?searchTerm=zzz", "").wantStatus(200).
			wantBody(`{"tags":{"data":[],"pagination":{"currentPage":1,"pagesCount":1,"itemsPerPage":10000,"itemsInCurrentPage":0,"totalItems":0}}}` + "\n")
		// l00004 has no visits any more; of each other one: ten for each up to its last digit, and bots, the
		// fewer the greater that is.
		send(t, s, "GET", "/rest/v3/tags/stats?itemsPerPage=2&orderBy=tag-ASC", "").wantStatus(200).
			wantBody(`{"tags":{"data":[{"tag":"Even","shortUrlsCount":7,"visitsSummary":{"total":240,"nonBots":204,"bots":36}},` +
				`{"tag":"rare","shortUrlsCount":1,"visitsSummary":{"total":60,"nonBots":56,"bots":4}}],` +
				`"pagination":{"currentPage":1,"pagesCount":2,"itemsPerPage":2,"itemsInCurrentPage":2,"totalItems":3}}}` + "\n")
		send(t, s, "GET", "/rest/v3/visits", "").wantStatus(200).
			wantBody(`{"visits":{"nonOrphanVisits":{"total":560,"nonBots":496,"bots":64},"orphanVisits":{"total":9,"nonBots":9,"bots":0}}}` + "\n")
		for order, want := range map[string]string{
			"shortUrlsCount-DESC": "Even three rare", "visits-ASC": "rare Even three", "visitsCount-DESC": "three Even rare", "nonBotVisits": "rare Even three", "nope-DESC": "three rare Even",
		} {
			var answer struct {
				Tags shlinkPage[struct{ Tag string }]
			}
			if err := json.Unmarshal(ask(t, s, "GET", "/rest/v3/tags/stats?page=0&itemsPerPage=0&orderBy="+order, "").wantStatus(200).Body.Bytes(), &answer); err != nil {
				t.Fatal(err)
			}
			var tags []string
			for _, stats := range answer.Tags.Data {
				tags = append(tags, stats.Tag)
			}
			if got := strings.Join(tags, " "); got != want {
				t.Errorf("%s: %s, want %s", order, got, want)
			}
		}
		send(t, s, "GET", "/rest/v3/tags/stats?orderBy=visits-DESC&itemsPerPage=1&page=2", "").wantStatus(200).wantHeader("Content-Type", "application/json")
		many := serverOf(t, newLargeFakeLibrary())
		send(t, many, "GET", "/rest/v3/visits", "").wantShlink(501, "urn:kgs:problem:not_supported")
		send(t, many, "GET", "/rest/v3/tags/stats", "").wantStatus(200)
	})
}
