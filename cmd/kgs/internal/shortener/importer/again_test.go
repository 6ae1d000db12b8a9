package importer

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// An import tells links of an earlier run from new ones, and replaces those that were deleted. It fetches
// single links only if the node could not find out what became of them.
func TestImportAgain(t *testing.T) {
	for name, vague := range map[string]bool{"": false, "unknown": true} {
		t.Run(name, func(t *testing.T) {
			s := newLinkAPI(t, healthy)
			s.vague = vague
			imports := func(rows int, want ...string) []string {
				t.Helper()
				got := kgs.Run(t, strings.Repeat("http://sale/\n", rows), "links", "import", "-", "--addr", s.url)
				if got.Code != cli.ExitOK ||
					!strings.Contains(got.Stderr, fmt.Sprintf("imported %d, refused 0, ", rows)) {
					t.Errorf("got %+v, want Code = %v and %q in Stderr",
						got, cli.ExitOK, fmt.Sprintf("imported %d, refused 0, ", rows))
				}
				for _, w := range want {
					if !strings.Contains(got.Stderr, w) {
						t.Errorf("%q does not say %q", got.Stderr, w)
					}
				}
				if len(want) == 0 && strings.Contains(got.Stderr, "before") {
					t.Errorf("got %q, want no note about earlier imports", got.Stderr)
				}
				return strings.Fields(clitest.Column(got.Stdout, 0))
			}
			first := imports(3)
			second := imports(5, "3 of them existed before")
			if fmt.Sprint(second[:3]) != fmt.Sprint(first) || len(s.created) != 5 {
				t.Errorf("got %v, then %v; want the same first three keys, and 5 links in all",
					first, second)
			}
			for range 2 { // the second time, the other one is gone, too
				delete(s.links, second[1])
				third := imports(5, "4 of them existed before")
				if third[1] == second[1] || s.links[third[1]] == "" {
					t.Errorf("%v, then %v", second, third)
				}
				second = third
			}
			if fourth := imports(5, "5 of them existed before"); fmt.Sprint(fourth) != fmt.Sprint(second) {
				t.Errorf("%v, then %v", second, fourth)
			}
			if asked := s.looks > 0; asked != vague {
				t.Errorf("%d links were asked for", s.looks)
			}
		})
	}
}

// TestImportChangedLinks: a link that was changed since is shown as it is now.
func TestImportChangedLinks(t *testing.T) {
	s := newLinkAPI(t, healthy)
	first := kgs.Run(t, urls(2), "links", "import", "-", "--addr", s.url).Want(t, cli.ExitOK)
	key, _, _ := strings.Cut(first.Stdout, "\t")
	s.links[key] = strings.Replace(s.links[key], "http://example.org/0", "http://example.org/moved", 1)
	if got := kgs.Run(t, urls(2), "links", "import", "-", "--addr", s.url).Want(t, cli.ExitOK); clitest.Column(got.Stdout, 1) != "http://example.org/moved\nhttp://example.org/1\n" {
		t.Errorf("got %+v, want the URLs /moved and /1 in the second column", got)
	}
}

// takenAPI is a distant node where every alias is taken. It throttles lookups for a while.
type takenAPI struct {
	linkStore
	limited time.Time // end of the throttling
	down    atomic.Bool
}

const farAway = 70 * time.Millisecond

func (a *takenAPI) CreateLinks(_ context.Context, links []client.NewLink, _ ...client.Option) ([]client.BatchResult, error) {
	time.Sleep(farAway)
	results := make([]client.BatchResult, len(links))
	for i := range results {
		results[i].Err = &client.Error{Status: 409, Code: "alias_taken"}
	}
	return results, nil
}

func (a *takenAPI) GetLink(ctx context.Context, key string, _ ...client.Option) (client.Link, error) {
	select {
	case <-time.After(farAway):
	case <-ctx.Done():
		return client.Link{}, ctx.Err()
	}
	if a.down.Load() {
		return client.Link{}, client.ErrUnreachable
	}
	if time.Now().Before(a.limited) {
		return client.Link{}, &client.Error{Status: 429, Code: "too_many_requests"}
	}
	return client.Link{Key: key, URL: "https://example.org/" + key, Redirect: 302}, nil
}

// An alias that the row's own link has taken is no refusal, however long the lookup takes. If the lookup fails,
// the outcome is unknown.
func TestImportOwnAliases(t *testing.T) {
	send := func(t *testing.T, a *takenAPI) *batch {
		b := &batch{}
		for i := range batchLines {
			alias := fmt.Sprintf("promo-%d", i)
			b.rows = append(b.rows, linkfile.Row{Line: i + 1, Link: client.NewLink{URL: "https://example.org/" + alias, Alias: alias}})
		}
		im := &importer{
			api:     a,
			timeout: defaultTimeout,
			keys:    linkfile.NewRowKeys(""),
			waiting: func(error) {},
			checks:  make(chan struct{}, 1),
		}
		im.send(t.Context(), b)
		return b
	}
	for name, limited := range map[string]time.Duration{"far away": 0, "limited": 5 * defaultTimeout} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				for i, r := range send(t, &takenAPI{limited: time.Now().Add(limited)}).results {
					if r.err != nil || !r.existed {
						t.Fatalf("row %d: got %+v, want existed = true and no error", i, r)
					}
				}
			})
		})
	}
	t.Run("down", func(t *testing.T) {
		check.Bubble(t, func(t *testing.T) {
			a := &takenAPI{}
			time.AfterFunc(10*time.Second, func() { a.down.Store(true) })
			b := send(t, a)
			if r := b.results[0]; r.err != nil {
				t.Errorf("%+v", r)
			}
			if r := b.results[len(b.results)-1]; !r.unresolved ||
				!strings.Contains(r.err.Error(), "unknown") ||
				!b.isUnresolved() {
				t.Errorf(`got %+v; want unresolved = true, b.isUnresolved() = true and an error with "unknown"`,
					r)
			}
		})
	})
}

// A node may report that the row's own link has the alias.
func TestImportToldOwnAlias(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"POST /v1/links/batch": clitest.Answer(200, `{"status":409,"code":"alias_taken","line":1,"link":{"key":"promo","url":"http://a/","created_at":"2026-01-02T03:04:05Z"}}`),
		"GET /v1/cluster":      clitest.Answer(200, `{}`),
	})
	got := kgs.Run(t, `{"url":"http://a/","alias":"promo"}`, "links", "import", "-", "--addr", url)
	if got.Code != cli.ExitOK ||
		got.Stdout != "promo\thttp://a/\n" ||
		!strings.Contains(got.Stderr, "1 of them existed before") {
		t.Errorf(`got %+v; want Code = %v, Stdout = %q and "1 of them existed before" in Stderr`,
			got, cli.ExitOK, "promo\thttp://a/\n")
	}
}

// An alias stays taken after its link has expired.
func TestImportExpiredAlias(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"POST /v1/links/batch":  clitest.Answer(200, `{"status":409,"code":"alias_taken","title":"The alias is already in use","line":1}`),
		"GET /v1/links/{alias}": clitest.Answer(410, `{"status":410,"code":"link_expired","title":"The link has expired"}`),
		"GET /v1/cluster":       clitest.Answer(200, `{}`),
	})
	got := kgs.Run(t, `{"url":"http://a/","alias":"promo"}`, "links", "import", "-", "--addr", url).Want(t, cli.ExitServer)
	if !strings.Contains(got.Stderr, "line 1: alias_taken") || !strings.Contains(got.Stderr, "1 row was refused") {
		t.Errorf(`got %+v, want "line 1: alias_taken" and "1 row was refused" in Stderr`, got)
	}
}

func TestImportOfALinkThatExpiredLongAgo(t *testing.T) {
	im := importer{began: time.Now()}
	refusal := client.BatchResult{Err: &client.Error{Status: 400, Code: client.CodeInvalidTimes}}
	link := client.NewLink{ExpiresAt: im.began.AddDate(-1, 0, 0)}
	if err := im.resultOf(link, refusal).err; strings.Contains(err.Error(), "retention") {
		t.Errorf("without a creation date: got %v, want no mention of retention", err)
	}
	link.History.CreatedAt = im.began.AddDate(-2, 0, 0)
	clitest.CheckContains(t, im.resultOf(link, refusal).err.Error(), "kgs cluster retention")
}

// An interrupted import says how far it got, and how to continue without duplicates.
func TestImportAdvice(t *testing.T) {
	const lines = 3 * batchLines
	ctx, interrupt := context.WithCancel(t.Context())
	s := newLinkAPI(t, func(int) string {
		interrupt()
		return "503"
	})
	got := kgs.RunContext(ctx, urls(lines), "links", "import", "-", "--addr", s.url)
	if got.Code != cli.ExitServer ||
		!strings.Contains(got.Stderr, "no line is known to be imported") ||
		!strings.Contains(got.Stderr, "run it again; no link is created twice") {
		t.Errorf(`got %+v; want Code = %v, "no line is known to be imported" and %q in Stderr`,
			got, cli.ExitServer, "run it again; no link is created twice")
	}

	var healed atomic.Bool
	ctx, interruptLater := context.WithCancel(t.Context())
	s = newLinkAPI(t, func(int) string {
		if healed.Load() {
			return ""
		}
		if len(s.created) > 0 {
			interruptLater()
		}
		return "lost"
	})
	got = kgs.RunContext(ctx, urls(lines), "links", "import", "-", "--anew", "--addr", s.url)
	key := regexp.MustCompile(`run it again with --idempotency-key (\S+) instead of --anew`).FindStringSubmatch(got.Stderr)
	if got.Code != cli.ExitServer || key == nil || s.made() == 0 {
		t.Fatalf("%d links: %+v", s.made(), got)
	}
	healed.Store(true)
	got = kgs.Run(t, urls(lines), "links", "import", "-", "--idempotency-key", key[1], "--addr", s.url)
	if got.Code != cli.ExitOK || s.made() != lines {
		t.Errorf("%d links: %+v; want got.Code = %v and s.made() = %v",
			s.made(), got.Stderr, cli.ExitOK, lines)
	}
}

// A second import skips known rows, wherever they are in the file. Two identical rows get two links.
func TestImportTwice(t *testing.T) {
	s := newLinkAPI(t, healthy)
	imports := func(file string, more ...string) clitest.Result {
		return kgs.Run(t, file, append([]string{"links", "import", "-", "--addr", s.url}, more...)...).Want(t, cli.ExitOK)
	}
	first := imports("http://a/\n" + urls(2*batchLines) + "http://a/\n")
	if len(s.created) != 2*batchLines+2 {
		t.Fatalf("%d links, want %v", len(s.created), 2*batchLines+2)
	}
	second := imports("http://new/\nhttp://a/\n" + urls(2*batchLines) + "http://a/\n")
	if _, rest, _ := strings.Cut(second.Stdout, "\n"); len(s.created) != 2*batchLines+3 || rest != first.Stdout {
		t.Errorf("%d links; other answers than before", len(s.created))
	}
	imports("http://new/\n", "--anew")
	if len(s.created) != 2*batchLines+4 {
		t.Errorf("--anew: %d links, want %v", len(s.created), 2*batchLines+4)
	}
}

func TestDifferences(t *testing.T) {
	want := client.NewLink{URL: "http://a/", Tags: []string{"x"}}
	is := client.Link{URL: "http://a/", Tags: []string{"x"}, Redirect: 302}
	if differences(is, want) != nil {
		t.Error("the same is not")
	}
	at := time.Date(2126, 1, 2, 3, 4, 5, 678_901_234, time.UTC)
	is.ExpiresAt, is.NotBefore = at.Truncate(time.Millisecond), at.Truncate(time.Millisecond)
	if differences(is, client.NewLink{URL: "http://a/", Tags: []string{"x", "x"}, ExpiresAt: at, NotBefore: at}) != nil {
		t.Error("the same is not, as a node keeps it")
	}
	is.ExpiresAt = time.Time{}
	is.NotBefore = time.Time{}
	is.Tags = nil
	if differences(is, want) == nil {
		t.Error("another one is")
	}
}

// deletingAPI is a cluster in which the test deletes all links between imports.
type deletingAPI struct {
	linkStore
	counts   bool              // it reports replacements
	keys     map[string]string // of links, by idempotency key
	deleted  int               // links with a smaller number are deleted
	requests int
}

func (a *deletingAPI) CreateLinks(_ context.Context, links []client.NewLink, _ ...client.Option) (results []client.BatchResult, _ error) {
	a.requests++
	for _, link := range links {
		key, replayed := a.keys[link.IdempotencyKey]
		if !replayed {
			key = strconv.Itoa(len(a.keys))
			a.keys[link.IdempotencyKey] = key
		}
		r := client.BatchResult{Link: &client.Link{Key: key, CreatedAt: time.Now()}}
		if number, _ := strconv.Atoi(key); number < a.deleted {
			r.Replay = client.ReplayDeleted
		} else if replayed {
			r.Replay = client.ReplayUnchanged
		}
		for a.counts && a.keys[client.ReplacementKey(link.IdempotencyKey, key, r.Replacements+1)] != "" {
			r.Replacements++
		}
		results = append(results, r)
	}
	return results, nil
}

// An import takes three requests, however often its links were deleted before. Nodes that do not count the
// replacements lead to the same links.
func TestImportAfterManyDeletions(t *testing.T) {
	a := &deletingAPI{keys: map[string]string{}}
	im := &importer{api: a, timeout: defaultTimeout}
	for run := range 20 {
		a.deleted = run
		for _, a.counts = range []bool{run%2 == 0, run%2 == 1} { // the second time, the link exists
			a.requests = 0
			results, err := im.create(t.Context(), []linkfile.Row{{Link: client.NewLink{URL: "http://a/", IdempotencyKey: "row"}}})
			if err != nil ||
				results[0].err != nil ||
				results[0].link.Key != strconv.Itoa(run) ||
				a.counts && a.requests > 3 {
				t.Fatalf("run %d: %+v after %d requests, %v", run, results, a.requests, err)
			}
		}
	}
}

// A batch keeps its rows with their ignored cells, so these count towards its size.
func TestBatchOfLongRows(t *testing.T) {
	const cell = 50_000
	file, err := linkfile.Open(strings.NewReader("url,notes\n"+strings.Repeat("http://a/,"+strings.Repeat("n", cell)+"\n", 50)), linkfile.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if b, err := (&importer{keys: linkfile.NewRowKeys("")}).readBatch(file); err != nil || len(b.rows) != batchBytes/cell+1 {
		t.Errorf("%d rows, %v; want %v and no error", len(b.rows), err, batchBytes/cell+1)
	}
}
