package importer

import (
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

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

var kgs = clitest.With(func() *cobra.Command {
	f := &remote.Flags{}
	return f.Register(cli.NewGroup("links", "", NewCommand(f)))
})

// linkAPI is a fake node that stores one link per idempotency key.
type linkAPI struct {
	url string
	// fault returns the fault of a request, counted from 1: "" for none, "503" for a refusal without effect,
	// "lost" for a lost answer, and "busy" for a refusal of the first line only.
	fault func(request int) string
	vague bool // the node cannot find out whether the link of a replay was changed or deleted

	mu       sync.Mutex
	requests int
	looks    int               // requests for single links
	answers  map[string]string // by idempotency key
	created  []string          // URLs
	links    map[string]string // answers, by key
	clock    time.Time         // advances by a second whenever an import reads it
}

func newLinkAPI(t *testing.T, fault func(request int) string) *linkAPI {
	s := &linkAPI{
		fault:   fault,
		answers: map[string]string{},
		links:   map[string]string{},
		clock:   time.Date(2026, 1, 2, 3, 4, 4, 0, time.UTC),
	}
	s.url = clitest.API(t, map[string]http.HandlerFunc{"/": s.batch, "GET /v1/links/{key}": s.get, "GET /v1/cluster": s.status})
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
	clitest.Answer(404, `{"status":404,"code":"link_not_found","title":"No such link"}`)(w, r)
}

func (s *linkAPI) batch(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/v1/domains" {
		clitest.Answer(200, `{"domains":[{"name":"default"}]}`)(w, r)
		return
	}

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
		clitest.Answer(503, `{"status":503,"code":"no_leader","title":"The cluster has no leader"}`)(w, r)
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
	case s.vague:
		became = "unknown"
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

// made returns the number of links. Requests may still be in flight.
func (s *linkAPI) made() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.created)
}

func healthy(int) string { return "" }

// urls returns n lines with different URLs.
func urls(n int) string {
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, "http://example.org/%d\n", i)
	}
	return lines.String()
}

// Despite refusals and lost answers, each line becomes one link, and the output has the order of the input.
func TestImportThroughFaults(t *testing.T) {
	const lines = 7500
	faults := map[int]string{1: "503", 2: "lost", 3: "busy", 5: "lost", 6: "503", 7: "lost", 8: "lost"}
	s := newLinkAPI(t, func(request int) string { return faults[request] })
	absent := "http://" + ports.Reserve(t)
	got := kgs.Run(t, urls(lines), "links", "import", "-", "--addr", absent+","+s.url)
	if got.Code != cli.ExitOK {
		t.Fatalf("exit code %d: %s; want got.Code = %v", got.Code, got.Stderr, cli.ExitOK)
	}
	if clitest.Column(got.Stdout, 1) != urls(lines) {
		t.Error("the output is not in the order of the input")
	}
	seen := map[string]bool{}
	for key := range strings.Lines(clitest.Column(got.Stdout, 0)) {
		if seen[key] {
			t.Fatalf("%s twice", key)
		}
		seen[key] = true
	}
	if len(s.created) != lines {
		t.Errorf("%d links were created for %d lines", len(s.created), lines)
	}
	if s.requests <= 8 {
		t.Errorf("%d requests: not all faults happened, want more than 8", s.requests)
	}
	if want := "imported 7500, refused 0, "; !strings.Contains(got.Stderr, want) {
		t.Errorf("summary: got %q, want %q in it", got.Stderr, want)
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
			got := kgs.Run(t, "", "links", "import", clitest.WriteFile(t, tt.file), "--addr", s.url)
			if got.Code != cli.ExitServer || clitest.Column(got.Stdout, 1) != tt.stdout {
				t.Errorf("got exit code %d and %q, want %d and %q in the second column",
					got.Code, got.Stdout, cli.ExitServer, tt.stdout)
			}
			for _, want := range []string{tt.stderr, "imported 2, refused 1, ", "kgs links import: 1 row was refused; with --rejects FILE"} {
				if !strings.Contains(got.Stderr, want) {
					t.Errorf("%q does not say %q", got.Stderr, want)
				}
			}
		})
	}
}

func TestImportAsJSON(t *testing.T) {
	s := newLinkAPI(t, healthy)
	got := kgs.Run(t, `{"url":"http://a/","alias":"ay"}`, "links", "import", "-", "--format", "json", "--addr", s.url)
	want := `{"key":"ay","short_url":"http://s/ay","url":"http://a/","created_at":"2026-01-02T03:04:05Z","redirect":302,"alias":false}` + "\n"
	if got.Code != cli.ExitOK || got.Stdout != want {
		t.Errorf("got %+v, want Code = %v and Stdout = %q", got, cli.ExitOK, want)
	}
}

// An import that waits for more input ends with ctx, and has created nothing.
func TestImportInterrupted(t *testing.T) {
	s := newLinkAPI(t, healthy)
	ctx, cancel := context.WithCancel(t.Context())
	input, feed := io.Pipe()
	defer feed.Close()
	go func() {
		io.WriteString(feed, urls(3*batchLines))
		cancel()
	}()

	var stderr clitest.Buffer
	code := kgs.RunIO(ctx, []string{"links", "import", "-", "--addr", s.url}, input, io.Discard, &stderr)
	check.Equal(t, code, cli.ExitLocal)
	check.Contains(t, stderr.String(), "interrupted")
	check.Equal(t, s.made(), 0)
}

// slowAPI holds every batch until release is closed.
type slowAPI struct {
	linkStore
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

// While maxInFlight batches are in flight, the import stops reading.
func TestImportIsBounded(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := &slowAPI{release: make(chan struct{})}
		input := &countingReader{r: strings.NewReader(urls(20 * batchLines))}
		entries, err := linkfile.Open(input, linkfile.Options{})
		if err != nil {
			t.Fatal(err)
		}
		im := &importer{api: s, timeout: time.Hour, keys: linkfile.NewRowKeys("")}
		run := im.start(t.Context(), entries, input.count.Load)
		synctest.Wait()
		if n := s.inFlight.Load(); n != maxInFlight {
			t.Errorf("%d batches under way, want %v", n, maxInFlight)
		}
		if read := input.count.Load(); read > int64(len(urls((maxInFlight+1)*batchLines)))+linkfile.MaxLine {
			t.Errorf("%d bytes read ahead", read)
		}
		close(s.release)
		batches := 0
		for b := range run.batches {
			<-b.done
			batches++
		}
		if batches != 20 || !run.complete {
			t.Errorf("%d batches, %+v; want batches = 20 and run.complete = true", batches, run)
		}
	})
}

func TestImportNotesArePrintable(t *testing.T) {
	got := kgs.Run(t, "longurl,shortcode,a\x1b[2Jb\nhttp://a/,x,\n", "links", "import", "--keep-codes=false", "-", "--addr", newLinkAPI(t, healthy).url).Want(t, cli.ExitOK)
	if strings.Contains(got.Stderr, "\x1b") || !strings.Contains(got.Stderr, "a?[2Jb") {
		t.Errorf(`got %+v, want no %q and "a?[2Jb" in Stderr`, got, "\x1b")
	}
}

// Aliases that are reserved words are reported together.
func TestImportReservedWords(t *testing.T) {
	refusals := ""
	for i := range 3 {
		refusals += fmt.Sprintf(`{"status":400,"code":"invalid_alias","title":"Invalid alias","detail":"it is reserved","line":%d}`+"\n", i+1)
	}
	url := clitest.API(t, map[string]http.HandlerFunc{"POST /v1/links/batch": clitest.Answer(200, refusals), "GET /v1/cluster": clitest.Answer(200, `{}`)})
	got := kgs.Run(t, "keyword,url\ndocs,http://a/\nv1,http://b/\nHealth,http://c/\n", "links", "import", "-", "--keep-codes", "--addr", url).Want(t, cli.ExitServer)
	if strings.Count(got.Stderr, "invalid_alias") != 1 ||
		!strings.Contains(got.Stderr, "3 short codes are reserved words: docs (line 2), v1 (line 3), Health (line 4)") {
		t.Errorf("got %+v, want one invalid_alias and a summary of the 3 reserved words", got)
	}
}

// After a refusal of a whole batch, the advice says that something must be fixed first.
func TestImportForbidden(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(403, `{"status":403,"code":"forbidden","title":"Forbidden"}`)})
	got := kgs.Run(t, "http://a/\n", "links", "import", "-", "--addr", url)
	if want := "once that is fixed, run it again"; got.Code != cli.ExitServer || !strings.Contains(got.Stderr, want) {
		t.Errorf("got %+v, want Code = %v and %q in Stderr", got, cli.ExitServer, want)
	}
}

// TestImportNothing: a file without links is an error.
func TestImportNothing(t *testing.T) {
	s := newLinkAPI(t, healthy)
	for _, file := range []string{"", " \n", "url,title\n", "[]", `{"links":[]}`} {
		if got := kgs.Run(t, file, "links", "import", "-", "--addr", s.url); got.Code != cli.ExitLocal ||
			got.Stdout != "" ||
			strings.Contains(got.Stderr, "again") {
			t.Errorf(`%q: got %+v; want Code = %v, no Stdout and no "again" in Stderr`,
				file, got, cli.ExitLocal)
		}
	}
}

// Nothing is imported from a damaged file, even if only its last line shows the damage.
func TestImportFindsALateFaultFirst(t *testing.T) {
	table := "url,title\n" + strings.Repeat("http://a/,A\n", 3*batchLines)
	list := "[\n" + strings.Repeat(`{"url":"http://a/"},`+"\n", 3*batchLines)
	for file, want := range map[string]string{
		table + "http://b/,Caf\xe9\n": "line 3002 is not valid UTF-8",
		list + `{"url":"ht`:           "line 3002: invalid JSON",
	} {
		for _, path := range []string{"-", clitest.WriteFile(t, file)} {
			s := newLinkAPI(t, healthy)
			got := kgs.Run(t, file, "links", "import", path, "--addr", s.url).Want(t, cli.ExitLocal)
			check.Contains(t, got.Stderr, want)
			check.Equal(t, s.made(), 0)
		}
	}
}

func TestImportOfPasswords(t *testing.T) {
	read := func(text string) []linkfile.Row {
		t.Helper()
		file, err := linkfile.Open(strings.NewReader(text), linkfile.Options{})
		if err != nil {
			t.Fatal(err)
		}
		b, err := (&importer{keys: linkfile.NewRowKeys("")}).readBatch(file)
		if err != nil && err != io.EOF {
			t.Fatalf("got %v, want no error or io.EOF", err)
		}
		return b.rows
	}
	many, other := read("url,password\n"+strings.Repeat("https://a.example/,one\n", 40)), read(`{"url":"https://a.example/","password":"two"}`)
	if len(many) != client.MaxBatchPasswords || many[0].Link.Password != "one" || other[0].Link.Password != "two" {
		t.Errorf(`a batch of %d rows: %+v; %+v; want len(many) = %v, many[0].Link.Password = "one" and other[0].Link.Password = "two"`,
			len(many), many[0], other, client.MaxBatchPasswords)
	}
	if want := other[0].Link.IdempotencyKey; many[0].Link.IdempotencyKey != want {
		t.Errorf("the idempotency key depends on the password: many[0].Link.IdempotencyKey = %q, want %q",
			many[0].Link.IdempotencyKey, want)
	}
	if kutt := read("address,target,password\nabc,https://a.example/,$2a$12$abc\n")[0].Link; kutt.PasswordHash != "$2a$12$abc" || kutt.Password != "" {
		t.Errorf(`got %+v, want PasswordHash = "$2a$12$abc" and no Password`, kutt)
	}
	for _, text := range []string{
		`{"url":"https://a.example/","has_password":true}`,
		`{"url":"https://a.example/","password":true}`,
		`{"url":"https://a.example/","rules":[{"os":"ios","url":"https://b.example/"}]}`,
		"key,url,has_password,password_hash\nabc,https://a.example/,true,\n",
		"key,url,rules\nabc,https://a.example/,[{url: ios}]\n",
	} {
		if row := read(text)[0]; row.Fault == nil {
			t.Errorf("%s is imported as %+v", text, row.Link)
		}
	}
}

func TestImportHalvesWhatAProxyRefuses(t *testing.T) {
	const limit = 1000
	s := newLinkAPI(t, healthy)
	proxy := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": s.status, "/": func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength > limit {
			http.Error(w, "<html>", http.StatusRequestEntityTooLarge)
			return
		}
		s.batch(w, r)
	}})
	got := kgs.Run(t, urls(50)+"http://a/"+strings.Repeat("x", limit), "links", "import", "-", "--addr", proxy).Want(t, cli.ExitServer)
	if clitest.Column(got.Stdout, 1) != urls(50) ||
		s.made() != 50 ||
		!strings.Contains(got.Stderr, "line 51: HTTP status 413") {
		t.Errorf("got %+v and %d links, want 50 links and status 413 for line 51", got, s.made())
	}
}
