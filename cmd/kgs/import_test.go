package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/linkfile"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// linkAPI is a service that stores links, once per idempotency key, and has
// faults.
type linkAPI struct {
	url string
	// fault says what befalls the request of this number, from 1: "" nothing,
	// "503" it is refused before anything happens, "lost" its answer is lost,
	// "busy" so is its first line, with an answer.
	fault func(request int) string
	old   bool // it does not say what became of links

	mu       sync.Mutex
	requests int
	looks    int               // at single links
	answers  map[string]string // by idempotency key
	created  []string          // URLs
	links    map[string]string // answers, by key
	clock    time.Time         // goes on by a second when an import asks for it
}

func newLinkAPI(t *testing.T, fault func(request int) string) *linkAPI {
	s := &linkAPI{
		fault: fault, answers: map[string]string{}, links: map[string]string{},
		clock: time.Date(2026, 1, 2, 3, 4, 4, 0, time.UTC),
	}
	s.url = api(t, map[string]http.HandlerFunc{"/": s.batch, "GET /v1/links/{key}": s.get, "GET /v1/cluster": s.status})
	return s
}

func (s *linkAPI) status(w http.ResponseWriter, _ *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(w, `{"clock":{"cluster":%q,"nodes":%[1]q}}`, s.clock.Format(time.RFC3339))
	s.clock = s.clock.Add(time.Second)
}

func (s *linkAPI) get(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.looks++
	if link := s.links[r.PathValue("key")]; link != "" {
		fmt.Fprint(w, link)
		return
	}
	answers(404, `{"status":404,"code":"link_not_found","title":"No such link"}`)(w, r)
}

func (s *linkAPI) batch(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || r.URL.Path != "/v1/links/batch" || r.Header.Get("Content-Type") != "application/x-ndjson" {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	s.requests++
	fault := s.fault(s.requests)
	s.mu.Unlock()
	if fault == "503" {
		answers(503, `{"status":503,"code":"no_leader","title":"The cluster has no leader"}`)(w, r)
		return
	}
	answer := s.store(body, fault == "busy")
	if fault == "lost" {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Write(answer)
}

// store answers each line.
func (s *linkAPI) store(body []byte, busy bool) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	var answer bytes.Buffer
	line := 0
	for text := range bytes.Lines(body) {
		line++
		if busy && line == 1 {
			fmt.Fprintln(&answer, `{"status":503,"code":"busy","title":"Busy","line":1}`)
			continue
		}
		var its struct {
			Key string `json:"idempotency_key"`
		}
		json.Unmarshal(text, &its)
		if its.Key == "" || s.answers[its.Key] == "" {
			s.answers[its.Key] = s.create(text, line)
			fmt.Fprintln(&answer, s.answers[its.Key])
			continue
		}
		fmt.Fprintln(&answer, s.replay(s.answers[its.Key]))
	}
	return answer.Bytes()
}

func (s *linkAPI) replay(link string) string {
	var its struct{ Key string }
	json.Unmarshal([]byte(link), &its)
	became := "unchanged"
	switch now := s.links[its.Key]; {
	case s.old:
		return link
	case now == "":
		became = "deleted"
	case now != link:
		became = "changed"
	}
	return fmt.Sprintf(`%s,"replay":%q}`, strings.TrimSuffix(link, "}"), became)
}

func (s *linkAPI) create(text []byte, line int) string {
	var link struct{ URL, Alias string }
	if err := json.Unmarshal(text, &link); err != nil || !strings.HasPrefix(link.URL, "http") {
		return fmt.Sprintf(`{"status":400,"code":"invalid_url","title":"Bad URL","line":%d}`, line)
	}
	s.created = append(s.created, link.URL)
	key := link.Alias
	if key == "" {
		key = fmt.Sprintf("k%05d", len(s.created))
	}
	s.links[key] = fmt.Sprintf(`{"key":%q,"url":%q,"short_url":"http://s/%s","created_at":%q,"redirect":302,"alias":false}`, key, link.URL, key, s.clock.Format(time.RFC3339))
	return s.links[key]
}

// made is how many links there are, while requests may still be under way.
func (s *linkAPI) made() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.created)
}

func healthy(int) string { return "" }

// urls are n lines.
func urls(n int) string {
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, "http://example.org/%d\n", i)
	}
	return lines.String()
}

// column is one column of tab-separated lines, as lines.
func column(text string, at int) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(strings.Split(strings.TrimSuffix(line, "\n"), "\t")[at] + "\n")
	}
	return out.String()
}

// TestImportThroughFaults: whatever befalls the batches, each line becomes one
// link, and the output is in the order of the input.
func TestImportThroughFaults(t *testing.T) {
	const lines = 7500
	faults := map[int]string{1: "503", 2: "lost", 3: "busy", 5: "lost", 6: "503", 7: "lost", 8: "lost"}
	s := newLinkAPI(t, func(request int) string { return faults[request] })
	absent := "http://" + freeAddr(t)
	got := kgs(t, urls(lines), "links", "import", "-", "--addr", absent+","+s.url)
	if got.code != exitDone {
		t.Fatalf("exit code %d: %s", got.code, got.stderr)
	}
	if column(got.stdout, 1) != urls(lines) {
		t.Error("the output is not in the order of the input")
	}
	seen := map[string]bool{}
	for key := range strings.Lines(column(got.stdout, 0)) {
		if seen[key] {
			t.Fatalf("%s twice", key)
		}
		seen[key] = true
	}
	if len(s.created) != lines {
		t.Errorf("%d links were created for %d lines", len(s.created), lines)
	}
	if s.requests <= 8 {
		t.Errorf("%d requests: not all faults happened", s.requests)
	}
	if !strings.Contains(got.stderr, "imported 7500, refused 0, ") {
		t.Errorf("summary: %q", got.stderr)
	}
}

func TestImportRefusesLines(t *testing.T) {
	s := newLinkAPI(t, healthy)
	for name, tt := range map[string]struct{ file, stdout, stderr string }{
		"URLs": {"http://a/\nftp://b/\nhttp://c/\n", "http://a/\nhttp://c/\n", "line 2: invalid_url"},
		"JSON": {`{"url":"http://a/"}` + "\n{\n" + `{"url":"http://c/"}`, "http://a/\nhttp://c/\n", "line 2: not a JSON link"},
		"CSV":  {"url,alias\nhttp://a/,x\nhttp://b/,b,c\nhttp://c/,\n", "http://a/\nhttp://c/\n", "line 3: 3 cells"},
	} {
		t.Run(name, func(t *testing.T) {
			got := kgs(t, "", "links", "import", writeFile(t, tt.file), "--addr", s.url)
			if got.code != exitServer || column(got.stdout, 1) != tt.stdout {
				t.Errorf("exit code %d, stdout %q", got.code, got.stdout)
			}
			for _, want := range []string{tt.stderr, "imported 2, refused 1, ", "kgs links import: 1 row was refused; with --rejects FILE"} {
				if !strings.Contains(got.stderr, want) {
					t.Errorf("%q does not say %q", got.stderr, want)
				}
			}
		})
	}
}

func TestImportAsJSON(t *testing.T) {
	s := newLinkAPI(t, healthy)
	got := kgs(t, `{"url":"http://a/","alias":"ay"}`, "links", "import", "-", "--format", "json", "--addr", s.url)
	want := `{"key":"ay","short_url":"http://s/ay","url":"http://a/","created_at":"2026-01-02T03:04:05Z","redirect":302,"alias":false}` + "\n"
	if got.code != exitDone || got.stdout != want {
		t.Errorf("%+v", got)
	}
}

// TestImportGivesUp: a batch that no node takes is reported with its lines, and
// no more is begun.
func TestImportGivesUp(t *testing.T) {
	s := newLinkAPI(t, func(request int) string {
		if request == 1 {
			return ""
		}
		return "503"
	})
	got := kgs(t, urls(100*importBatchLines), "links", "import", "-", "--timeout", "400ms", "--addr", s.url)
	if got.code != exitServer || s.made() > importBatchLines {
		t.Errorf("exit code %d, %d created", got.code, s.made())
	}
	for _, want := range []string{"no answer yet, retrying for 400ms: ", "000 failed: gave up: ", "no_leader", "were not tried"} {
		if !strings.Contains(got.stderr, want) {
			t.Errorf("%q does not say %q", got.stderr, want)
		}
	}
	if strings.Contains(got.stderr, "lines 20001 ") {
		t.Errorf("it went on: %q", got.stderr)
	}
}

// TestImportInterrupted: an import that waits for more input ends with ctx.
func TestImportInterrupted(t *testing.T) {
	s := newLinkAPI(t, healthy)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	input, feed := io.Pipe()
	defer feed.Close()
	output, stdout := io.Pipe()
	ended := make(chan int, 1)
	var stderr syncBuffer
	go func() { ended <- run(ctx, []string{"links", "import", "-", "--addr", s.url}, input, stdout, &stderr) }()
	if _, err := io.WriteString(feed, urls(importBatchLines)); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(output)
	for range importBatchLines {
		if !lines.Scan() {
			t.Fatal("the output ended")
		}
	}
	cancel()
	if code := <-ended; code != exitServer || !strings.Contains(stderr.String(), "interrupted: all lines up to 1000 are imported") {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
}

// slowAPI holds every batch until release is closed.
type slowAPI struct {
	release  chan struct{}
	inFlight atomic.Int32
}

func (s *slowAPI) CreateLinks(_ context.Context, links []client.NewLink, _ ...client.Option) ([]client.BatchResult, error) {
	s.inFlight.Add(1)
	<-s.release
	results := make([]client.BatchResult, len(links))
	for i := range results {
		results[i].Link = &client.Link{CreatedAt: time.Now()}
	}
	return results, nil
}

func (s *slowAPI) GetLink(context.Context, string, ...client.Option) (client.Link, error) {
	return client.Link{}, nil
}

// TestImportIsBounded: so many batches are under way, and no more is read.
func TestImportIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &slowAPI{release: make(chan struct{})}
		input := &countingReader{r: strings.NewReader(urls(50 * importBatchLines))}
		entries, err := linkfile.Open(input, linkfile.Options{})
		if err != nil {
			t.Fatal(err)
		}
		im := &importer{api: s, timeout: time.Hour, keys: newRowKeys("")}
		run := im.start(t.Context(), entries, input.count.Load)
		synctest.Wait()
		if n := s.inFlight.Load(); n != importsInFlight {
			t.Errorf("%d batches under way", n)
		}
		if read := input.count.Load(); read > int64(len(urls((importsInFlight+1)*importBatchLines)))+linkfile.MaxLine {
			t.Errorf("%d bytes read ahead", read)
		}
		close(s.release)
		batches := 0
		for b := range run.batches {
			<-b.done
			batches++
		}
		if batches != 50 || !run.complete {
			t.Errorf("%d batches, %+v", batches, run)
		}
	})
}

func TestImportNotesArePrintable(t *testing.T) {
	got := kgs(t, "longurl,shortcode,a\x1b[2Jb\nhttp://a/,x,\n", "links", "import", "-", "--addr", newLinkAPI(t, healthy).url)
	if strings.Contains(got.stderr, "\x1b") || !strings.Contains(got.stderr, "a?[2Jb") {
		t.Errorf("%+v", got)
	}
}

// TestImportReservedWords: they are reported together, and not one by one.
func TestImportReservedWords(t *testing.T) {
	refusals := ""
	for i := range 3 {
		refusals += fmt.Sprintf(`{"status":400,"code":"invalid_alias","title":"Invalid alias","detail":"it is reserved","line":%d}`+"\n", i+1)
	}
	url := api(t, map[string]http.HandlerFunc{"POST /v1/links/batch": answers(200, refusals), "GET /v1/cluster": answers(200, `{}`)})
	got := kgs(t, "keyword,url\nadmin,http://a/\napi,http://b/\nLogin,http://c/\n", "links", "import", "-", "--keep-codes", "--addr", url)
	if strings.Count(got.stderr, "invalid_alias") != 1 || !strings.Contains(got.stderr, "3 short codes are reserved words: admin (line 2), api (line 3), Login (line 4)") {
		t.Errorf("%+v", got)
	}
}

// TestImportForbidden: to run it again does not help by itself.
func TestImportForbidden(t *testing.T) {
	url := api(t, map[string]http.HandlerFunc{"/": answers(403, `{"status":403,"code":"forbidden","title":"Forbidden"}`)})
	got := kgs(t, "http://a/\n", "links", "import", "-", "--addr", url)
	if got.code != exitServer || !strings.Contains(got.stderr, "once that is fixed, run it again") {
		t.Errorf("%+v", got)
	}
}

// TestImportNothing: a file without links is an error.
func TestImportNothing(t *testing.T) {
	s := newLinkAPI(t, healthy)
	for _, file := range []string{"", " \n", "url,title\n", "[]", `{"links":[]}`} {
		if got := kgs(t, file, "links", "import", "-", "--addr", s.url); got.code != exitLocal || got.stdout != "" || strings.Contains(got.stderr, "again") {
			t.Errorf("%q: %+v", file, got)
		}
	}
}

// TestImportLateAccent: nothing is imported of a file in another encoding, wherever that shows.
func TestImportLateAccent(t *testing.T) {
	s := newLinkAPI(t, healthy)
	file := writeFile(t, "url,title\n"+strings.Repeat("http://a/,A\n", 3*importBatchLines)+"http://b/,Caf\xe9\n")
	got := kgs(t, "", "links", "import", file, "--addr", s.url)
	if got.code != exitLocal || s.made() != 0 || !strings.Contains(got.stderr, "line 3002 is not valid UTF-8") {
		t.Errorf("%d links: %+v", s.made(), got)
	}
}
