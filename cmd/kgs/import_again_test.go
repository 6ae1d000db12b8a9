package main

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/linkfile"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// TestImportAgain: links of an earlier import are told from new ones, and a row whose
// link was deleted gets another one. Only a node that is too old to say so is asked for
// each link.
func TestImportAgain(t *testing.T) {
	for name, old := range map[string]bool{"": false, "old node": true} {
		t.Run(name, func(t *testing.T) {
			s := newLinkAPI(t, healthy)
			s.old = old
			imports := func(rows int, want ...string) []string {
				t.Helper()
				got := kgs(t, strings.Repeat("http://sale/\n", rows), "links", "import", "-", "--addr", s.url)
				if got.code != exitDone || !strings.Contains(got.stderr, fmt.Sprintf("imported %d, refused 0, ", rows)) {
					t.Errorf("%+v", got)
				}
				for _, w := range want {
					if !strings.Contains(got.stderr, w) {
						t.Errorf("%q does not say %q", got.stderr, w)
					}
				}
				if len(want) == 0 && strings.Contains(got.stderr, "before") {
					t.Error(got.stderr)
				}
				return strings.Fields(column(got.stdout, 0))
			}
			first := imports(3)
			second := imports(5, "3 of them existed before")
			if fmt.Sprint(second[:3]) != fmt.Sprint(first) || len(s.created) != 5 {
				t.Errorf("%v, then %v", first, second)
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
			if asked := s.looks > 0; asked != old {
				t.Errorf("%d links were asked for", s.looks)
			}
		})
	}
}

// TestImportChangedLinks: a link that was changed since is shown as it is now.
func TestImportChangedLinks(t *testing.T) {
	s := newLinkAPI(t, healthy)
	first := kgs(t, urls(2), "links", "import", "-", "--addr", s.url)
	key, _, _ := strings.Cut(first.stdout, "\t")
	s.links[key] = strings.Replace(s.links[key], "http://example.org/0", "http://example.org/moved", 1)
	if got := kgs(t, urls(2), "links", "import", "-", "--addr", s.url); column(got.stdout, 1) != "http://example.org/moved\nhttp://example.org/1\n" {
		t.Errorf("%+v", got)
	}
}

// takenAPI has all links already, far away. Those that look at one are told to wait
// for the first minutes.
type takenAPI struct {
	limited time.Time // until then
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

// TestImportOwnAliases: an alias that is taken by the row's own link is no refusal,
// however long it takes to find out; if that cannot be found out, it is not known.
func TestImportOwnAliases(t *testing.T) {
	send := func(t *testing.T, a *takenAPI) *importBatch {
		b := &importBatch{}
		for i := range importBatchLines {
			alias := fmt.Sprintf("promo-%d", i)
			b.entries = append(b.entries, linkfile.Row{Line: i + 1, Link: client.NewLink{URL: "https://example.org/" + alias, Alias: alias}})
		}
		im := &importer{api: a, timeout: importTimeout, keys: newRowKeys(""), waiting: func(error) {}, checks: make(chan struct{}, 1)}
		im.send(t.Context(), b)
		return b
	}
	for name, limited := range map[string]time.Duration{"far away": 0, "limited": 5 * importTimeout} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				for i, r := range send(t, &takenAPI{limited: time.Now().Add(limited)}).results {
					if r.err != nil || !r.before {
						t.Fatalf("row %d: %+v", i, r)
					}
				}
			})
		})
	}
	t.Run("down", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			a := &takenAPI{}
			time.AfterFunc(10*time.Second, func() { a.down.Store(true) })
			b := send(t, a)
			if r := b.results[0]; r.err != nil {
				t.Errorf("%+v", r)
			}
			if r := b.results[len(b.results)-1]; !r.open || !strings.Contains(r.err.Error(), "unknown") || !b.isOpen() {
				t.Errorf("%+v", r)
			}
		})
	})
}

// TestImportToldOwnAlias: a node may say by itself that the row's own link has the alias.
func TestImportToldOwnAlias(t *testing.T) {
	url := api(t, map[string]http.HandlerFunc{
		"POST /v1/links/batch": answers(200, `{"status":409,"code":"alias_taken","line":1,"link":{"key":"promo","url":"http://a/","created_at":"2026-01-02T03:04:05Z"}}`),
		"GET /v1/cluster":      answers(200, `{}`),
	})
	got := kgs(t, `{"url":"http://a/","alias":"promo"}`, "links", "import", "-", "--addr", url)
	if got.code != exitDone || got.stdout != "promo\thttp://a/\n" || !strings.Contains(got.stderr, "1 of them existed before") {
		t.Errorf("%+v", got)
	}
}

// TestImportExpiredAlias: an alias whose link expired long ago is taken for good.
func TestImportExpiredAlias(t *testing.T) {
	url := api(t, map[string]http.HandlerFunc{
		"POST /v1/links/batch":  answers(200, `{"status":409,"code":"alias_taken","title":"The alias is already in use","line":1}`),
		"GET /v1/links/{alias}": answers(410, `{"status":410,"code":"link_expired","title":"The link has expired"}`),
		"GET /v1/cluster":       answers(200, `{}`),
	})
	got := kgs(t, `{"url":"http://a/","alias":"promo"}`, "links", "import", "-", "--addr", url)
	if !strings.Contains(got.stderr, "line 1: alias_taken") || !strings.Contains(got.stderr, "1 row was refused") {
		t.Errorf("%+v", got)
	}
}

// TestImportAdvice: an import that was interrupted says what is done, and how to go on
// so that nothing is made twice.
func TestImportAdvice(t *testing.T) {
	t.Parallel() // it waits for a timeout, within which a slow machine must send a batch
	const lines = 3 * importBatchLines
	ctx, interrupt := context.WithCancel(t.Context())
	s := newLinkAPI(t, func(int) string {
		interrupt()
		return "503"
	})
	got := kgsWithin(t, ctx, urls(lines), "links", "import", "-", "--addr", s.url)
	if got.code != exitServer || !strings.Contains(got.stderr, "no line is known to be imported") || !strings.Contains(got.stderr, "run it again; no link is created twice") {
		t.Errorf("%+v", got)
	}

	var healed atomic.Bool
	s = newLinkAPI(t, func(int) string {
		if healed.Load() {
			return ""
		}
		return "lost"
	})
	got = kgs(t, urls(lines), "links", "import", "-", "--anew", "--timeout", "5s", "--addr", s.url)
	key := regexp.MustCompile(`run it again with --idempotency-key (\S+) instead of --anew`).FindStringSubmatch(got.stderr)
	if got.code != exitServer || key == nil || s.made() == 0 {
		t.Fatalf("%d links: %+v", s.made(), got)
	}
	healed.Store(true)
	got = kgs(t, urls(lines), "links", "import", "-", "--idempotency-key", key[1], "--addr", s.url)
	if got.code != exitDone || s.made() != lines {
		t.Errorf("%d links: %+v", s.made(), got.stderr)
	}
}

// TestImportTwice: a row that was imported is not again, wherever it is in the
// file then; two that are the same are two.
func TestImportTwice(t *testing.T) {
	s := newLinkAPI(t, healthy)
	imports := func(file string, more ...string) result {
		return kgs(t, file, append([]string{"links", "import", "-", "--addr", s.url}, more...)...)
	}
	first := imports("http://a/\n" + urls(2*importBatchLines) + "http://a/\n")
	if len(s.created) != 2*importBatchLines+2 {
		t.Fatalf("%d links", len(s.created))
	}
	second := imports("http://new/\nhttp://a/\n" + urls(2*importBatchLines) + "http://a/\n")
	if _, rest, _ := strings.Cut(second.stdout, "\n"); len(s.created) != 2*importBatchLines+3 || rest != first.stdout {
		t.Errorf("%d links; other answers than before", len(s.created))
	}
	if imports("http://new/\n", "--anew"); len(s.created) != 2*importBatchLines+4 {
		t.Errorf("--anew: %d links", len(s.created))
	}
}

func TestIsAs(t *testing.T) {
	want := client.NewLink{URL: "http://a/", Tags: []string{"x"}}
	is := client.Link{URL: "http://a/", Tags: []string{"x"}, Redirect: 302}
	if !matchesRow(is, want) {
		t.Error("the same is not")
	}
	at := time.Date(2126, 1, 2, 3, 4, 5, 678_901_234, time.UTC)
	is.ExpiresAt, is.NotBefore = at.Truncate(time.Millisecond), at.Truncate(time.Millisecond)
	if !matchesRow(is, client.NewLink{URL: "http://a/", Tags: []string{"x", "x"}, ExpiresAt: at, NotBefore: at}) {
		t.Error("the same is not, as a node keeps it")
	}
	is.ExpiresAt, is.NotBefore, is.Tags = time.Time{}, time.Time{}, nil
	if matchesRow(is, want) {
		t.Error("another one is")
	}
}

// TestRowKeys: repeats have keys of their own, also beyond the rows that are counted in memory.
func TestRowKeys(t *testing.T) {
	keys := newRowKeys("")
	defer keys.close()
	for i := range uint64(rowsInMem) {
		keys.repeats(i)
	}
	a, b := uint64(rowsInMem), uint64(rowsInMem+countSlots) // which want the same slot
	for want := range 3 {
		for _, row := range []uint64{a, b, 7} {
			n, err := keys.repeats(row)
			if row == 7 {
				n--
			}
			if n != want || err != nil {
				t.Errorf("row %d: %d, %v; want %d", row, n, err, want)
			}
		}
	}
	if keys.more == nil || len(keys.seen) != rowsInMem {
		t.Errorf("%d rows in memory", len(keys.seen))
	}
}
