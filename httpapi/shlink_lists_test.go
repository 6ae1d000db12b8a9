package httpapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// newLibrary returns a node with links l00000 and so on. Links with higher numbers are older.
func newLibrary(t *testing.T, n int) *testNode {
	t.Helper()

	node := newNode(t)
	for from := 0; from < n; from += request.MaxPage {
		links := linksByKey{}
		for i := from; i < min(n, from+request.MaxPage); i++ {
			links[libraryKey(i)] = libraryLink(i, n)
		}
		node.add(links)
	}
	return node
}

func libraryKey(i int) string { return fmt.Sprintf("%c%05d", 'l'+rune(i/100_000), i%100_000) }

func libraryLink(i, n int) *pb.Link {
	newest := time.Date(1999, 3, 4, 5, 6, 7, 89e6, time.UTC)
	link := &pb.Link{Url: fmt.Sprintf("https://%d.example/", (i*7)%n), CreatedAt: newest.UnixMilli() - int64(i)*1000}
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
		link.ExpiresAt = yesterday()
	}
	return link
}

// visitedLibrary is newLibrary with visits to the first 100 links, except for l00004. A link whose last digit
// is d has 10*(d+1) visits, of which 9-d are by bots. Nine more visits found no link.
func visitedLibrary(t *testing.T, n int) *testNode {
	t.Helper()

	node := newLibrary(t, n)
	quarter := uint32(time.Now().Unix() / (15 * 60))
	people, bots := &pb.VisitGroup{Quarter: quarter}, &pb.VisitGroup{Quarter: quarter, Bot: true}
	missed := &pb.VisitGroup{Quarter: quarter}
	count := func(group *pb.VisitGroup, key string, visits int) {
		if visits > 0 {
			group.Keys = append(group.Keys, key)
			group.Counts = append(group.Counts, uint64(visits))
			group.Latest = append(group.Latest, 0)
		}
	}

	count(missed, "", 9)
	for i := range min(n, 100) {
		if d := i % 10; i != 4 {
			count(bots, libraryKey(i), 9-d)
			count(people, libraryKey(i), 10*(d+1)-(9-d))
		}
	}

	batch := &pb.RecordVisits{Source: 1, Number: 1, Links: []*pb.VisitGroup{people, bots}, Missed: []*pb.VisitGroup{missed}}
	check.NoError(t, node.RecordVisits(t.Context(), batch))
	time.Sleep(5 * time.Second) // the node moves them from its journal to their links
	return node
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

// listShortURLs repeats its request while the node builds an index.
func listShortURLs(t *testing.T, s *Server, query string) (e exchange) {
	t.Helper()
	for range 100 {
		e = send(t, s, "GET", "/rest/v3/short-urls?"+query, "")
		if !strings.Contains(e.Body.String(), "index_building") {
			break
		}
	}
	return e
}

// wantLists checks the summary of the list for each query.
func wantLists(t *testing.T, s *Server, lists map[string]string) {
	t.Helper()
	for _, query := range slices.Sorted(maps.Keys(lists)) {
		if got := listShortURLs(t, s, query).list(); got != lists[query] {
			t.Errorf("%s: got %s, want %s", query, got, lists[query])
		}
	}
}

func TestListShortURLs(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverOf(t, visitedLibrary(t, 13))
		wantLists(t, s, map[string]string{
			"":                                      "0,1,2,3,4,5,6,7,8,9 1/2 13",
			"page=2":                                "10,11,12 2/2 13",
			"page=3":                                " 3/3 13",
			"itemsPerPage=-1":                       "0,1,2,3,4,5,6,7,8,9,10,11,12 1/1 13",
			"itemsPerPage=13":                       "0,1,2,3,4,5,6,7,8,9,10,11,12 1/1 13",
			"page=4&itemsPerPage=3":                 "9,10,11 4/5 13",
			"orderBy=shortCode-DESC&itemsPerPage=3": "12,11,10 1/5 13",
			"orderBy=dateCreated-ASC&itemsPerPage=3&page=2": "9,8,7 2/5 13",
			"orderBy=dateCreated-DESC&itemsPerPage=3":       "0,1,2 1/5 13",
			"orderBy=visits-DESC&itemsPerPage=4":            "9,8,7,6 1/4 13",
			"orderBy=nonBotVisits&itemsPerPage=2":           "4,0 1/7 13",
			"orderBy=longUrl&itemsPerPage=3":                "0,2,7 1/5 13",
			"tags[]=Even&itemsPerPage=4":                    "0,2,4,6 1/2 7",
			"tags[]=Even":                                   "0,2,4,6,8,10,12 1/1 7",
			"tags[]=Even&tags[]=three":                      "0,2,3,4,6,8,9,10,12 1/1 9",
			"tags[]=Even&tags[]=three&tagsMode=all":         "0,6,12 1/1 3",
			"tags[]=nope":                                   " 1/1 0",
			"excludeTags[]=Even&excludeTags[]=three":        "1,5,7,11 1/1 4",
			"excludeTags[]=Even&excludeTags[]=three&excludeTagsMode=all&itemsPerPage=5": "1,2,3,4,5 1/2 10",
			"excludeMaxVisitsReached=true&excludePastValidUntil=true&itemsPerPage=-1":   "0,1,2,3,4,7,8,9,10,11,12 1/1 11",
			"startDate=1999-03-04T05:06:04Z&endDate=1999-03-04T05:06:06.089Z":           "1,2,3 1/1 3",
			"searchTerm=12.example":                           "11 1/1 1",
			"domain=DEFAULT&itemsPerPage=1&consistency=local": "0 1/13 13",
		})

		for query, element := range map[string]string{
			"page=0": "page", "page=x": "page", "page=-1": "page", "itemsPerPage=0": "itemsPerPage", "itemsPerPage=-2": "itemsPerPage",
			"orderBy=dateCreated-UP": "orderBy", "orderBy=nope": "orderBy", "orderBy=title-": "orderBy", "tagsMode=some": "tagsMode",
			"excludeTags[]=%00": "excludeTags", "startDate=yesterday": "startDate", "excludePastValidUntil=maybe": "excludePastValidUntil",
			"domain=other.example": "domain", "apiKeyName=me": "apiKeyName", "tags=a": "tags", "searchTerm=" + strings.Repeat("x", 257): "searchTerm",
		} {
			listShortURLs(t, s, query).wantShlink(400, "invalid-data", element)
		}
		for _, target := range []string{"short-urls?tags[]=%zz", "short-urls?searchTerm=50%", "tags?searchTerm=a;b", "tags/stats?searchTerm=%"} {
			send(t, s, "GET", "/rest/v3/"+target, "").wantShlink(400, "invalid-data") // ignoring it would return a list of all links
		}
		for _, query := range []string{"page=1001", "page=4611686018427387905"} {
			listShortURLs(t, s, query).wantShlink(501, "urn:kgs:problem:not_supported")
		}
	})
}

func TestListManyShortURLs(t *testing.T) {
	if testing.Short() {
		t.Skip("needs 12,000 links")
	}
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		wantLists(t, serverOf(t, visitedLibrary(t, 12_000)), map[string]string{
			"itemsPerPage=2": "0,1 1/6000 12000",
			"page=1000":      "9990,9991,9992,9993,9994,9995,9996,9997,9998,9999 1000/1200 12000",
			"tags[]=three&orderBy=dateCreated-ASC&itemsPerPage=2":                               "11997,11994 1/2000 4000",
			"orderBy=dateCreated-ASC&itemsPerPage=3":                                            "11999,11998,11997 1/4000 12000",
			"orderBy=dateCreated-ASC&itemsPerPage=4&page=2500":                                  "2003,2002,2001,2000 2500/3000 12000",
			"orderBy=visits-DESC&itemsPerPage=3&page=2":                                         "39,49,59 2/4000 12000",
			"orderBy=longUrl-ASC&searchTerm=1199&itemsPerPage=3":                                "8457,11990,11991 1/8 23",
			"tags[]=three&tags[]=Even&orderBy=dateCreated-ASC&itemsPerPage=3":                   "11998,11997,11996 1/2667 8000",
			"tags[]=Even&tags[]=three&tags[]=rare&tagsMode=any&searchTerm=https&itemsPerPage=2": "0,2 1/4001 8001",
			"startDate=2100-01-01T00:00:00Z":                                                    " 1/1 0",
			"searchTerm=https&orderBy=dateCreated-DESC&itemsPerPage=2":                          "0,1 1/6000 12000",
			"searchTerm=https&orderBy=visits-DESC&itemsPerPage=2":                               "9,19 1/6000 12000",
			"searchTerm=https&orderBy=title-ASC&itemsPerPage=2":                                 "0,1 1/6000 12000",
			"tags[]=rare":                            "5 1/1 1",
			"tags[]=Even&itemsPerPage=2&page=2":      "4,6 2/3000 6000",
			"searchTerm=1199&itemsPerPage=3":         "1199,1713,1714 1/8 23", // 12 URLs and 11 keys
			"tags[]=rare&tags[]=Even&itemsPerPage=2": "0,2 1/3001 6001",
		})
	})
}

// A client that creates many tags does not take the list of tags from the others.
func TestShlinkManyTags(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newLibrary(t, 13)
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
		addTags := func(from, to int) {
			links := linksByKey{}
			for i := from; i < to; i++ {
				key := fmt.Sprint("tagged-", i/16)
				if links[key] == nil {
					links[key] = &pb.Link{Url: "https://a.example/"}
				}
				links[key].Tags = append(links[key].Tags, fmt.Sprintf("x%05d", i))
			}
			node.add(links)
		}

		addTags(0, 12_000)
		list("", `"data":["Even","rare","three","x00000",`, `"pagesCount":2,"itemsPerPage":10000,"itemsInCurrentPage":10000,"totalItems":12003}`)
		list("searchTerm=E", `"data":["Even","rare","three"],`)
		list("searchTerm=11999", `"data":["x11999"],`)
		list("orderBy=tag-DESC&itemsPerPage=1", `"data":["x11999"],`)

		addTags(12_000, maxTagWalk)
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
		s := serverOf(t, visitedLibrary(t, 13))
		send(t, s, "GET", "/rest/v3/tags", "").wantStatus(200).
			wantBody(`{"tags":{"data":["Even","rare","three"],"pagination":{"currentPage":1,"pagesCount":1,"itemsPerPage":10000,"itemsInCurrentPage":3,"totalItems":3}}}` + "\n")
		send(t, s, "GET", "/rest/v3/tags?searchTerm=E&orderBy=tag-DESC&page=2&itemsPerPage=2", "").wantStatus(200).
			wantBody(`{"tags":{"data":["Even"],"pagination":{"currentPage":2,"pagesCount":2,"itemsPerPage":2,"itemsInCurrentPage":1,"totalItems":3}}}` + "\n")
		send(t, s, "GET", "/rest/v3/tags?searchTerm=zzz", "").wantStatus(200).
			wantBody(`{"tags":{"data":[],"pagination":{"currentPage":1,"pagesCount":1,"itemsPerPage":10000,"itemsInCurrentPage":0,"totalItems":0}}}` + "\n")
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
	})
}
