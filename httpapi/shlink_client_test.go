package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// ask sends a request as a client of Shlink does. Unlike send, it does not expect the form that openapi.yaml
// describes.
func ask(t *testing.T, s *Server, method, target, body string, headers ...string) exchange {
	t.Helper()
	e := sendRequest(t, s, httptest.NewRequest(method, target, strings.NewReader(body)), headers...)
	e.shlink = true
	return e
}

// phpShortURL has the types that the constructors of Shlink's PHP SDK require.
type phpShortURL struct {
	ShortCode, ShortURL, LongURL string
	DateCreated                  atom
	Domain, Title                *string
	Crawlable, ForwardQuery      *bool
	HasRedirectRules             *bool
	Tags                         []string
	Meta                         struct {
		ValidSince, ValidUntil *atom
		MaxVisits              *int
	}
	VisitsSummary struct{ Total, NonBots, Bots *int }
}

// atom is a time in PHP's format DateTimeInterface::ATOM, which allows no fractions of a second.
type atom struct{ time.Time }

func (a *atom) UnmarshalJSON(data []byte) (err error) {
	const layout = `"2006-01-02T15:04:05-07:00"`
	if a.Time, err = time.Parse(layout, string(data)); err == nil && len(data) != len(layout) {
		err = fmt.Errorf("%s is not in the format ATOM", data)
	}
	return err
}

func (e exchange) php() (u phpShortURL) {
	e.t.Helper()
	if err := json.Unmarshal(e.wantStatus(200).Body.Bytes(), &u); err != nil {
		e.t.Fatalf("got %s, want a short URL: %v", e.Body, err)
	}
	if u.ShortCode == "" ||
		u.DateCreated.IsZero() ||
		u.Crawlable == nil ||
		u.ForwardQuery == nil ||
		u.HasRedirectRules == nil ||
		u.Tags == nil ||
		u.VisitsSummary.Total == nil ||
		u.VisitsSummary.NonBots == nil ||
		u.VisitsSummary.Bots == nil {
		e.t.Errorf("got %s, want every member that the SDK requires", e.Body)
	}
	return u
}

// wantLink compares the fields of a stored link that a client can set.
func wantLink(t *testing.T, got, want *pb.Link) {
	t.Helper()

	got = proto.CloneOf(got)
	got.CreatedAt = 0
	got.UpdatedAt = 0
	got.Version = 0
	got.Alias = false
	got.WasGenerated = false
	check.DeepEqual(t, got, want)
}

// limitedLink has a value in each field that an edit in Shlink's API can clear.
func limitedLink() *pb.Link {
	return &pb.Link{Url: "https://a.example/", Title: "T", NotBefore: yesterday(), ExpiresAt: 1 << 45, MaxVisits: 3}
}

// The requests of Shlink's PHP SDK, byte for byte.
func TestPHPSDK(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		const json, root = "Content-Type: application/json", "/rest/v3/short-urls"
		made := ask(t, s, "POST", root, `{"longUrl":"https:\/\/a.example\/?x","customSlug":"slug","tags":["a","b c"],"validSince":"2026-01-01T00:00:00+01:00",`+
			`"validUntil":"2100-01-01T00:00:00+00:00","maxVisits":3,"title":"T","crawlable":true,"findIfExists":true,"forwardQuery":false}`, json).php()
		check.Equal(t, made.ShortCode, "slug")
		check.Equal(t, made.LongURL, "https://a.example/?x")
		check.Equal(t, made.DateCreated.Unix(), time.Now().Unix())
		check.DeepEqual(t, made.Tags, []string{"a", "b-c"})
		check.Equal(t, made.Meta.ValidSince.UTC(), time.Date(2025, 12, 31, 23, 0, 0, 0, time.UTC))
		check.Equal(t, made.Meta.ValidUntil.Year(), 2100)
		check.Equal(t, *made.Meta.MaxVisits, 3)

		ask(t, s, "POST", root, `{"longUrl":"https:\/\/a.example\/","shortCodeLength":8}`, json).php()
		ask(t, s, "POST", root, `{"longUrl":"https:\/\/a.example\/","customSlug":"slug"}`, json).wantShlink(400, "non-unique-slug").
			wantText(`"customSlug":"slug"`, `"detail":"The alias is already in use`)
		ask(t, s, "GET", root+"/slug", "").php()
		ask(t, s, "GET", root+"/nope", "").wantShlink(404, "short-url-not-found").wantText(`"shortCode":"nope"`, `"detail":"No such link`)
		ask(t, s, "GET", root+"/.ab", "").wantShlink(404, "short-url-not-found").wantText(`"detail":"No such link: \".ab\""`)
		ask(t, s, "PATCH", root+"/slug", `[]`, json).php() // ShortUrlEdition::create()
		edited := ask(t, s, "PATCH", root+"/slug", `{"longUrl":"https:\/\/b.example\/","validSince":null,"validUntil":null,"maxVisits":null,"title":null,"tags":[],"crawlable":false}`, json).php()
		check.Equal(t, edited.LongURL, "https://b.example/")
		wantLink(t, node.stored("slug"), &pb.Link{Url: "https://b.example/"})

		ask(t, s, "DELETE", root+"/slug", `[]`, json).wantStatus(204)

		ask(t, s, "DELETE", "/rest/v3/tags?tags%5B0%5D=a&tags%5B1%5D=b", `[]`, json).wantStatus(204)
		ask(t, s, "GET", root+"/slug/visits?startDate=2026-01-01T00%3A00%3A00%2B00%3A00&excludeBots=true&page=1&itemsPerPage=1000", "").wantShlink(501, "urn:kgs:problem:not_supported")
		ask(t, s, "GET", root+"/slug/redirect-rules", "").wantShlink(404, "short-url-not-found")
	})
}

// Shlink's PHP SDK reads pages until currentPage is pagesCount.
func TestPHPSDKReadsLists(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		long, short := serverOf(t, newLibrary(t, 45)), serverOf(t, newLibrary(t, 15))
		read := func(target, list string) (items int) {
			t.Helper()
			s := long
			for page := 1; page < 10; page++ {
				var answer map[string]shlinkPage[any]
				e := ask(t, s, "GET", fmt.Sprintf("%s&page=%d", target, page), "").wantStatus(200)
				if err := json.Unmarshal(e.Body.Bytes(), &answer); err != nil {
					t.Fatal(err)
				}
				items += len(answer[list].Data)
				if at := answer[list].Pagination; at.CurrentPage != page || at.CurrentPage == at.PagesCount {
					return items
				}
				if page == 1 && strings.HasSuffix(target, "=shorter") { // the caller deletes what it reads
					s = short
				}
			}
			t.Errorf("%s never ends", target)
			return items
		}
		for target, want := range map[string]int{
			"short-urls?itemsPerPage=20": 45,
			"short-urls?startDate=1999-01-01T00%3A00%3A00%2B00%3A00&tags%5B0%5D=Even&tags%5B1%5D=three&tagsMode=all&itemsPerPage=20":         8,
			"short-urls?tags%5B0%5D=Even&tags%5B1%5D=three&tagsMode=any&orderBy=dateCreated-DESC&itemsPerPage=20":                            30,
			"short-urls?excludeTags%5B0%5D=Even&excludeTagsMode=any&excludeMaxVisitsReached=true&excludePastValidUntil=true&itemsPerPage=20": 21,
			"short-urls?searchTerm=nothing&itemsPerPage=20":                                                                                  0,
			"tags/stats?itemsPerPage=30":                          3,
			"tags/stats?orderBy=visitsCount-DESC&itemsPerPage=-1": 3,
			"tags/stats?searchTerm=nothing&itemsPerPage=30":       0,
			"short-urls?itemsPerPage=20&why=shorter":              20,
		} {
			list, _, _ := strings.Cut(target, "?")
			list = map[string]string{"short-urls": "shortUrls", "tags/stats": "tags"}[list]
			if got := read("/rest/v3/"+target, list); got != want {
				t.Errorf("%s: %d items, want %d", target, got, want)
			}
		}
	})
}

// Queries of earlier clients, and of people who write them by hand.
func TestShlinkQueries(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverOf(t, visitedLibrary(t, 13))
		for query, want := range map[string]string{
			"orderBy[dateCreated]=ASC&orderBy[longUrl]=DESC&orderBy[shortCode]=DESC&itemsPerPage=2": "12,11 1/7 13",
			"orderBy[dateCreated]=ASC&itemsPerPage=2":                                               "12,11 1/7 13",
			"orderBy=visitsCount-DESC&itemsPerPage=2&unknown=1&page=":                               "9,8 1/7 13",
			"tags[0]=Even&tags[1]=&tags[10]=three&tagsMode=all":                                     "0,6,12 1/1 3",
			"tags[]=&itemsPerPage=1":                                                                "0 1/13 13",
			"startDate=1999-03-04&endDate=1999-03-04T05:06:05+00:00&excludePastValidUntil=0":        "2,3,4,5,6,7,8,9,10,11 1/2 11",
			"startDate=1999-03-04T05:06:05Z&excludeMaxVisitsReached=1&domain=EXAMPLE.com&tagsMode=": "0,1,2 1/1 3",
		} {
			if got := ask(t, s, "GET", "/rest/v3/short-urls?"+query, "").list(); got != want {
				t.Errorf("%s: %s, want %s", query, got, want)
			}
		}
	})
}

// Bodies of other clients: mobile apps, earlier versions of the web client, forms and scripts.
func TestShlinkBodies(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		const target = `"longUrl":"https://a.example/"`
		form := url.Values{
			"longUrl":      {"https://a.example/"},
			"tags[0]":      {"a"},
			"tags[1]":      {""},
			"tags[2]":      {"b"},
			"maxVisits":    {"3"},
			"findIfExists": {"1"},
			"forwardQuery": {"0"},
			"title":        {""},
		}
		for _, row := range []struct {
			name, contentType, body string
			want                    *pb.CreateLink
		}{
			{"Shlink Manager", "text/plain; charset=utf-8", `{` + target + `,"validSince":null,"validUntil":null,"maxVisits":null,"tags":[],"title":null,"crawlable":false,` +
				`"forwardQuery":true,"customSlug":null,"findIfExists":true,"domain":null,"shortCodeLength":5}`, &pb.CreateLink{FindIfExists: true, Link: &pb.Link{ForwardQuery: true}}},
			{"web client 3", "application/json", `{` + target + `,"validateUrl":false,"deviceLongUrls":{"android":null},"shortCodeLength":"8","maxVisits":"3","customSlug":""}`,
				&pb.CreateLink{Link: &pb.Link{ForwardQuery: true, MaxVisits: 3}}},
			{"PHP form", request.FormType, form.Encode(), &pb.CreateLink{FindIfExists: true, Link: &pb.Link{Tags: []string{"a", "b"}, MaxVisits: 3}}},
			{"curl -d", request.FormType, `{` + target + `}`, &pb.CreateLink{Link: &pb.Link{ForwardQuery: true}}},
			{"PHP list with gaps", "", `{` + target + `,"tags":{"0":" a ","2":2026},"title":7}`, &pb.CreateLink{Link: &pb.Link{
				ForwardQuery: true,
				Tags:         []string{"a", "2026"},
				Title:        "7",
			}}},
			{"a page's title", "", `{` + target + `,"title":" a\n` + strings.Repeat("ü", 600) + `"}`, &pb.CreateLink{Link: &pb.Link{ForwardQuery: true, Title: "a " + strings.Repeat("ü", 510)}}},
			{"slug", "", `{` + target + `,"customSlug":"my cool/slug","pathPrefix":"x-"}`, &pb.CreateLink{Alias: "x-my-cool-slug", Link: &pb.Link{ForwardQuery: true}}},
		} {
			made := ask(t, s, "POST", "/rest/v3/short-urls", row.body, "Content-Type: "+row.contentType).php()
			got, want := node.lastCreate(), row.want
			want.Link.Url = "https://a.example/"
			wantLink(t, node.stored(made.ShortCode), want.Link)
			if got.Alias != want.Alias || got.FindIfExists != want.FindIfExists || got.Ttl != 0 {
				t.Errorf("%s: the node got %v, want %v", row.name, got, want)
			}
		}
	})
}

// Shlink Manager sends all fields of a new short URL with changes, too. Those that cannot be changed are ignored.
func TestShlinkManagerEdits(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": limitedLink()})
		ask(t, newServer(t, node), "PATCH", "//rest/v3/short-urls/abc", `{"longUrl":"https://b.example/","validSince":null,"validUntil":null,"maxVisits":null,"tags":["a"],"title":null,`+
			`"crawlable":false,"forwardQuery":true,"customSlug":"abc","findIfExists":true,"domain":null,"shortCodeLength":null}`, "Content-Type: text/plain; charset=utf-8").php()
		wantLink(t, node.stored("abc"), &pb.Link{Url: "https://b.example/", Tags: []string{"a"}, ForwardQuery: true})
	})
}

// Versions 1 and 2 of the API are version 3, and a server URL may end with a slash.
func TestShlinkPaths(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}, "shorten": {Url: "https://a.example/"}}))
		for _, root := range []string{"/rest/v1", "/rest/v2", "//rest/v3", "//rest/v2", "///rest/v1"} {
			for _, path := range []string{"/short-urls/abc", "/short-urls", "/tags", "/health"} {
				ask(t, s, "GET", "http://kgs.example"+root+path, "").wantStatus(200)
			}
			ask(t, s, "POST", "http://kgs.example"+root+"/short-urls", `{"longUrl":"https://a.example/"}`).php()
			ask(t, s, "GET", "http://kgs.example"+root+"/short-urls/nope", "").wantShlink(404, "short-url-not-found")
			ask(t, s, "GET", "http://kgs.example"+root+"/tags/a%2Fb/visits", "").wantShlink(501, "urn:kgs:problem:not_supported")
		}
		ask(t, s, "GET", "http://kgs.example//rest/health", "").wantStatus(200)
		ask(t, s, "GET", "/rest/v4/tags", "").wantShlink(404, "not-found")
		ask(t, s, "GET", "/rest/v3/short-urls/shorten", "").php() // a link with this name
	})
}

// Web clients before version 3.8 show visitsCount, which Shlink 4 no longer has.
func TestShlinkVisitsCount(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverOf(t, visitedLibrary(t, 13))
		for path, want := range map[string]string{
			"short-urls?page=1":   `"hasRedirectRules":false,"visitsCount":10}`,
			"short-urls":          `"hasRedirectRules":false,"visitsCount":10}`,
			"visits":              `"visitsCount":560,"orphanVisitsCount":9}`,
			"tags/stats":          `"bots":4},"visitsCount":60}`,
			"tags?withStats=true": `"data":["Even","rare","three"],"stats":[{"tag":"Even","shortUrlsCount":7,"visitsSummary":{"total":240,"nonBots":204,"bots":36},"visitsCount":240},`,
		} {
			if e := ask(t, s, "GET", "/rest/v2/"+path, "").wantStatus(200); !strings.Contains(e.Body.String(), want) {
				t.Errorf("%s lacks %s: %s", path, want, e.Body)
			}
			ask(t, s, "GET", "//rest/v3/"+path, "").wantStatus(200).wantNoText("visitsCount")
		}
	})
}

func TestShlinkInOneStep(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		reader, writer := "apiKey="+node.tokenFor(pb.Role_READ), "apiKey="+node.tokenFor(pb.Role_WRITE)
		s := guardedServer(t, node)
		const path, target = "/rest/v3/short-urls/shorten?", "longUrl=https%3A%2F%2Fa.example%2F%3Fx%3D1%26y%3D2"
		check.Equal(t, ask(t, s, "GET", path+writer+"&"+target, "").php().LongURL, "https://a.example/?x=1&y=2")
		for _, accept := range []string{"Accept: text/plain", "Accept: application/json, text/plain, */*"} {
			e := ask(t, s, "GET", path+writer+"&"+target, "", accept).wantStatus(200)
			if isText := e.Header().Get("Content-Type") != "application/json"; isText != (accept == "Accept: text/plain") {
				t.Errorf("%s: got %s, want text only if nothing else is accepted", accept, e.Body)
			}
		}
		e := ask(t, s, "GET", "/rest/v1/short-urls/shorten?format=txt&"+writer+"&"+target, "").wantStatus(200).wantHeader("Content-Type", "text/plain; charset=utf-8")
		if !strings.HasPrefix(e.Body.String(), "http") || strings.ContainsAny(e.Body.String(), "\n{") {
			t.Errorf("got %q, want only a short URL", e.Body)
		}
		ask(t, s, "GET", path+target, "").wantShlink(401, "missing-authentication")
		ask(t, s, "GET", path+"apiKey=no&"+target, "").wantShlink(401, "invalid-api-key")
		ask(t, s, "GET", path+reader+"&"+target, "").wantShlink(403, "urn:kgs:problem:forbidden")
		ask(t, s, "HEAD", path+writer+"&"+target, "").wantStatus(401) // creates nothing
		node.asked()
		ask(t, s, "GET", path+writer, "").wantShlink(400, "invalid-data", "longUrl")
		ask(t, s, "GET", path+writer+"&longUrl=https://a.example/?x=1&y=2", "").wantShlink(400, "invalid-data", "longUrl")
		ask(t, s, "GET", path+"longUrl=https://a.example/x&y&"+writer, "").wantShlink(400, "invalid-data", "longUrl")
		wantNoCall(t, node, "CreateLinks")
	})
}

// Without authentication, the page of another site cannot create links by showing an image.
func TestShlinkInOneStepFromAnotherSite(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		const path, browser = "/rest/v3/short-urls/shorten?longUrl=https%3A%2F%2Fa.example%2F", "User-Agent: Mozilla/5.0"
		ask(t, s, "GET", path, "").php()
		ask(t, s, "GET", path, "", browser, "Sec-Fetch-Site: none").php()
		ask(t, s, "GET", path, "", browser, "Sec-Fetch-Site: cross-site").wantProblem(403, "cross_origin")
		ask(t, s, "GET", path, "", browser).wantProblem(403, "cross_origin")
	})
}

// A long URL that a query or a form does not carry intact must not become a link to another page.
func TestShlinkRefusesDamagedURLs(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		for _, long := range []string{"https://a.example/?x=1&y=2", "https://a.example/?x=1&y=2;3", "https://a.example/?x=1&y=50%",
			"https://a.example/?x=1&longUrl=2", "https%3A%2F%2Fa.example%2Fcaf%E9"} {

			ask(t, s, "GET", "/rest/v3/short-urls/shorten?longUrl="+long, "").wantStatus(400)
			ask(t, s, "POST", "/rest/v3/short-urls", "longUrl="+long, "Content-Type: "+request.FormType).wantStatus(400)
		}
		for _, form := range []string{"longUrl=https://a.example/?x=1&tags[]=a", "validateUrl=0&longUrl=https://a.example/?x=1", "longUrl=https://a.example/?x=1&validateUrl=0"} {
			if u := ask(t, s, "POST", "/rest/v3/short-urls", form, "Content-Type: "+request.FormType).php(); u.LongURL != "https://a.example/?x=1" {
				t.Errorf("%s: got the long URL %s, want https://a.example/?x=1", form, u.LongURL)
			}
		}
	})
}

// Edit forms send all fields. The log refuses an expiry in the past, so an unchanged one must not reach it.
func TestShlinkEditsAnExpiredLink(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		expired := time.Date(1999, 12, 31, 3, 4, 5, 678e6, time.UTC).UnixMilli()
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/", ExpiresAt: expired}})
		s := newServer(t, node)
		edit := func(until string) exchange {
			return ask(t, s, "PATCH", "/rest/v3/short-urls/abc", `{"title":"T","validSince":null,"validUntil":"`+until+`"}`)
		}

		edit("1999-12-31T03:04:05+00:00").php()
		wantLink(t, node.stored("abc"), &pb.Link{Url: "https://a.example/", Title: "T", ExpiresAt: expired})
		edit("1999-12-31T03:04:06+00:00").wantShlink(400, "invalid-data", "validSince", "validUntil")
	})
}

// Scripts ask for a huge page to get all items.
func TestShlinkHugePage(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		for _, list := range []string{"short-urls", "tags", "tags/stats"} {
			ask(t, s, "GET", "/rest/v3/"+list+"?itemsPerPage=99999", "").wantStatus(200)
		}
	})
}

// Earlier clients let the server draw QR codes.
func TestShlinkQRCode(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}}))
		for theirs, ours := range map[string]string{
			"": "size=300", "size=500&format=svg&margin=0&errorCorrection=L": "size=500&format=svg", "size=50&format=gif": "size=64",
		} {
			ask(t, s, "GET", "/abc/qr-code?"+theirs, "").wantStatus(200).wantBody(ask(t, s, "GET", "/abc/qr?"+ours, "").Body.String())
		}
		ask(t, s, "GET", "/nope/qr-code", "").wantStatus(404)
	})
}
