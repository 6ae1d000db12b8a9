package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const ndjson = "Content-Type: application/x-ndjson"

// outcome is one line of a batch's response.
type outcome struct {
	Key, Code    string
	Status, Line int
	Replay       string
}

func outcomes(t *testing.T, e exchange) (all []outcome) {
	t.Helper()
	e.wantStatus(200).wantHeader("Content-Type", "application/x-ndjson")
	for data := range strings.Lines(e.Body.String()) {
		var o outcome
		if err := json.Unmarshal([]byte(data), &o); err != nil {
			t.Fatalf("%v: %q", err, data)
		}
		all = append(all, o)
	}
	return all
}

func TestBatch(t *testing.T) {
	node := &fakenode.Node{}
	body := strings.Join([]string{
		`{"url":"https://a.example/","alias":"one"}`,
		`{"url":"ftp://a.example/"}`,
		``,
		`{"url":"https://a.example/","alias":"one"}`,
		`{"url":"https://b.example/","ttl":"1h"}` + "\r",
		`not JSON`,
		`{"url":"https://c.example/"}` + "\r",
		`{"url":"https://a.example/","title":"` + strings.Repeat("x", maxLine) + `"}`,
		`{"url":"https://d.example/","alias":"last"}`,
		``, ` `, "\r", ``,
	}, "\n")
	e := send(t, newServer(t, node), "POST", "/v1/links/batch", body, ndjson)
	want := []outcome{
		{Key: "one"}, {"", "invalid_url", 400, 2, ""}, {"", "invalid_request", 400, 3, ""}, {"", "alias_taken", 409, 4, ""},
		{Key: "g00000"}, {"", "invalid_request", 400, 6, ""}, {Key: "g00001"},
		{"", "body_too_large", 413, 8, ""}, {Key: "last"},
	}
	if got := outcomes(t, e); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	e.wantHeader("X-Kgs-Index", "11").wantHeader("Idempotent-Replay", "")
	if asked := node.Asked(); len(asked) != 2 { // the second call looks up who has the alias
		t.Errorf("%d calls", len(asked))
	}
}

func TestBatchSharesReceipts(t *testing.T) {
	node := &fakenode.Node{}
	long := strings.Repeat("AAAA", maxLine)
	line := func(key, more string) string { return `{"url":"https://a.example/","key":"` + key + `",` + more + `}` }
	body := strings.Join([]string{
		line("aaaaaa", `"receipt":"`+long+`"`),
		line("bbbbbb", `"receipt":"AQID","nonsense":1`),
		line("cccccc", `"receipt_line":1`),
		line("dddddd", `"receipt_line":2`),
		line("eeeeee", `"title":"none"`),
		line("ffffff", `"receipt_line":5`),
		line("gggggg", `"receipt_line":7`),
		line("hhhhhh", `"receipt_line":1,"receipt":"AQID"`),
		`{"url":"https://a.example/","receipt_line":1}`,
		line("iiiiii", `"receipt":"!"`),
		line("jjjjjj", `"receipt_line":10`),
		line("kkkkkk", `"receipt":"AQID","title":"`+long+`"`),
		line("llllll", `"receipt":"`+strings.Repeat(long, 9)+`"`),
		line("mmmmmm", `"receipt_line":12`),
		line("nnnnnn", `"receipt_line":3,"nonsense":1`),
		line("oooooo", `"receipt_line":15`),
	}, "\n")
	var got []string
	for _, o := range outcomes(t, send(t, newServer(t, node), "POST", "/v1/links/batch", body, ndjson)) {
		got = append(got, o.Key+o.Code)
	}
	var sizes []int
	for _, r := range node.Asked()[0].(fakenode.Call).Args[0].([]cluster.CreateRequest) {
		sizes = append(sizes, len(r.Create.Receipt))
	}
	want := "aaaaaa invalid_request cccccc dddddd eeeeee invalid_request invalid_request invalid_request invalid_request " +
		"invalid_receipt invalid_receipt body_too_large body_too_large mmmmmm invalid_request oooooo"
	if strings.Join(got, " ") != want ||
		fmt.Sprint(sizes) != fmt.Sprint([]int{3 * maxLine, 3 * maxLine, 3, 0, 3, 3 * maxLine}) {
		t.Errorf("%v, with receipts of %v bytes", got, sizes)
	}
}

func TestBatchLimits(t *testing.T) {
	node := &fakenode.Node{}
	s := newServer(t, node)
	line := `{"url":"https://a.example/"}` + "\n"
	send(t, s, "POST", "/v1/links/batch", line, "Content-Type: application/json").wantProblem(415, "unsupported_media_type")
	send(t, s, "POST", "/v1/links/batch", strings.Repeat(line, maxLines+1), ndjson).wantProblem(413, "body_too_large", "10000 lines")
	send(t, s, "POST", "/v1/links/batch", strings.Repeat("\n", maxLines)+line, ndjson).wantProblem(413, "body_too_large")
	large := line + strings.Repeat(" ", request.MaxBatchBody)
	send(t, s, "POST", "/v1/links/batch", large, ndjson).wantProblem(413, "body_too_large", "16777216")
	unsized := httptest.NewRequest("POST", "/v1/links/batch", strings.NewReader(large))
	unsized.ContentLength = -1
	sendRequest(t, s, unsized, ndjson).wantProblem(413, "body_too_large")
	send(t, s, "POST", "/v1/links/batch", "", ndjson).wantStatus(200).wantBody("")
	wantUnasked(t, node)
	if got := outcomes(t, send(t, s, "POST", "/v1/links/batch", strings.Repeat(line, maxLines)+"\n\n", ndjson)); len(got) != maxLines {
		t.Errorf("%d answers", len(got))
	}
}

func TestBatchReplay(t *testing.T) {
	node := &fakenode.Node{Idempotent: true}
	s := newServer(t, node)
	one, two := `{"url":"https://a.example/"}`+"\n", `{"url":"https://b.example/"}`+"\n"
	key := "Idempotency-Key: " + strings.Repeat("k", 128)
	first := send(t, s, "POST", "/v1/links/batch", one+"bad\n"+two, ndjson, key).wantStatus(200).wantHeader("Idempotent-Replay", "")
	requests := node.Asked()[0].(fakenode.Call).Args[0].([]cluster.CreateRequest)
	for i, suffix := range []string{"#1", "#3"} {
		if idem := requests[i].Idempotency; !strings.HasSuffix(idem.Key, "k"+suffix) || len(idem.Fingerprint) != 16 {
			t.Errorf("request %d has %+v", i, idem)
		}
	}
	again := send(t, s, "POST", "/v1/links/batch", one+"bad\n"+two, ndjson, key).wantHeader("Idempotent-Replay", "true")
	if got := strings.ReplaceAll(again.Body.String(), `,"replay":"unchanged"`, ""); got != first.Body.String() {
		t.Errorf("%s, then %s", first.Body, got)
	}
	got := outcomes(t, send(t, s, "POST", "/v1/links/batch", one+two+two, ndjson, key).wantHeader("Idempotent-Replay", ""))
	if got[0].Key != "g00000" || got[1].Key != "g00002" || got[2].Key != "g00001" {
		t.Errorf("after the correction of line 2: %v", got)
	}
	got = outcomes(t, send(t, s, "POST", "/v1/links/batch", two, ndjson, key))
	if got[0].Code != "idempotency_mismatch" {
		t.Errorf("another line 1: %v", got)
	}
}

// A replay says what happened to its link, or that this is unknown.
func TestBatchReplayTellsWhatBecameOfLinks(t *testing.T) {
	node := &fakenode.Node{Idempotent: true}
	s := newServer(t, node)
	body := strings.Repeat(`{"url":"https://a.example/"}`+"\n", 4)
	replays := func(want ...string) {
		t.Helper()
		for i, got := range outcomes(t, send(t, s, "POST", "/v1/links/batch", body, ndjson, "Idempotency-Key: k")) {
			if got.Key != fmt.Sprintf("g%05d", i) || got.Replay != want[i] {
				t.Errorf("line %d: %+v, want %q", i+1, got, want[i])
			}
		}
	}
	replays("", "", "", "")
	link := node.Stored["g00000"]
	node.Stored["g00001"] = &pb.Link{
		Url:       "https://b.example/",
		CreatedAt: link.CreatedAt,
		UpdatedAt: link.CreatedAt + 1,
	}
	delete(node.Stored, "g00002")
	node.Stored["g00003"] = &pb.Link{Url: link.Url, CreatedAt: link.CreatedAt + 1} // another link, after a restore
	replays("unchanged", "changed", "deleted", "deleted")
	node.FindErr = cluster.ErrNoLeader
	replays("unknown", "unknown", "unknown", "unknown")
}

// If an alias is taken by a link that is exactly the requested one, the error contains that link.
func TestBatchOwnAliases(t *testing.T) {
	created := fakenode.Now.UnixMilli()
	node := &fakenode.Node{Stored: map[string]*pb.Link{
		"one": {
			Url:       "https://a.example/",
			Title:     "A",
			Tags:      []string{"t"},
			Redirect:  302,
			ExpiresAt: 4e12,
			CreatedAt: created,
			Alias:     true,
			Visits:    7,
		},
		"two": {Url: "https://a.example/", CreatedAt: created, Alias: true},
	}}
	s := newServer(t, node)
	e := send(t, s, "POST", "/v1/links/batch", strings.Join([]string{
		`{"url":"https://a.example/","alias":"one","title":"A","tags":["t","t"],"expires_at":"2096-10-02T07:06:40Z"}`,
		`{"url":"https://a.example/","alias":"one","tags":["t"],"expires_at":"2096-10-02T07:06:40Z"}`,
		`{"url":"https://a.example/","alias":"two"}`,
		`{"url":"https://a.example/","alias":"two","ttl":"1h"}`,
		`{"url":"https://b.example/","alias":"two"}`,
	}, "\n"), ndjson).wantStatus(200)
	want := []string{"one", "", "two", "", ""}
	for data := range strings.Lines(e.Body.String()) {
		var line struct {
			Code string
			Link struct{ Key string }
		}
		if err := json.Unmarshal([]byte(data), &line); err != nil ||
			line.Code != "alias_taken" ||
			line.Link.Key != want[0] {
			t.Errorf("want %q: %v, %s", want[0], err, data)
		}
		want = want[1:]
	}
}

// A line with its own idempotency key creates one link, whatever batch it is part of.
func TestBatchLineKeys(t *testing.T) {
	node := &fakenode.Node{Idempotent: true}
	s := newServer(t, node)
	line := func(url, key string) string {
		return fmt.Sprintf(`{"url":%q,"idempotency_key":%q}`+"\n", url, key)
	}
	one, two := line("https://a.example/", "1"), line("https://b.example/", "2")
	first := send(t, s, "POST", "/v1/links/batch", one+two, ndjson).wantStatus(200)
	again := send(t, s, "POST", "/v1/links/batch", two+one, ndjson, "Idempotency-Key: k").wantHeader("Idempotent-Replay", "true")
	was, is := outcomes(t, first), outcomes(t, again)
	if was[0].Key != is[1].Key || was[1].Key != is[0].Key {
		t.Errorf("%v, then %v", was, is)
	}
	got := outcomes(t, send(t, s, "POST", "/v1/links/batch", line("https://c.example/", "1")+line("https://d.example/", strings.Repeat("k", 129))+line("https://e.example/", "\u00e9"), ndjson))
	for i, want := range []string{"idempotency_mismatch", "invalid_idempotency_key", "invalid_idempotency_key"} {
		if got[i].Code != want {
			t.Errorf("line %d: %v, want %s", i+1, got[i], want)
		}
	}
	send(t, s, "POST", "/v1/links", one).wantProblem(400, "invalid_request")
}

// If the node refuses all lines of a batch, the whole batch is refused, so that clients try the next node.
func TestBatchWithoutLeader(t *testing.T) {
	node := &fakenode.Node{Err: fmt.Errorf("x: %w", cluster.ErrNoLeader)}
	s := newServer(t, node)
	body := `{"url":"https://a.example/"}` + "\nbad\n"
	send(t, s, "POST", "/v1/links/batch", body, ndjson).wantProblem(503, "no_leader")
	node.Err = &cluster.UnknownOutcomeError{Request: "r"} // must never be merged into one error for the batch
	if got := outcomes(t, send(t, s, "POST", "/v1/links/batch", body, ndjson)); got[0].Code != "outcome_unknown" {
		t.Errorf("%v", got)
	}
	node.Err = errors.New("secret")
	e := send(t, s, "POST", "/v1/links/batch", body, ndjson)
	if got := outcomes(t, e); got[0].Code != "internal" || strings.Contains(e.Body.String(), "secret") {
		t.Errorf("%s", e.Body)
	}
}

// At most MaxBatches batches are in memory. The next one waits until its deadline.
func TestBatchesAreBounded(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		release := make(chan struct{})
		node := &fakenode.Node{Name: "n1", Hook: func(context.Context, string) { <-release }}
		s, err := New(Config{Service: node, MaxBatches: 1})
		if err != nil {
			t.Fatal(err)
		}
		body := `{"url":"https://a.example/"}`
		first := make(chan exchange)
		go func() { first <- send(t, s, "POST", "/v1/links/batch", body, ndjson) }()
		synctest.Wait()
		send(t, s, "POST", "/v1/links/batch", body, ndjson, "X-Kgs-Timeout: 1s").wantProblem(503, "busy")
		close(release)
		(<-first).wantStatus(200)
		send(t, s, "POST", "/v1/links/batch", body, ndjson).wantStatus(200)
	})
}

// A client that does not read its response does not delay other batches, unless such responses use too much
// memory, and then only for a while.
func TestBatchAnswersNobodyReads(t *testing.T) {
	for name, row := range map[string]struct {
		unread int64
		status int
	}{"few": {0, 200}, "many": {maxUnread, 503}} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				s, err := New(Config{Service: &fakenode.Node{Name: "n1"}, MaxBatches: 1})
				if err != nil {
					t.Fatal(err)
				}
				s.capacity.unread.Add(row.unread)
				dial := serveInMemory(t, s)
				idle := dial()
				defer idle.Close()
				batch := changes()["POST /v1/links/batch"]
				batch.write(idle, "POST", "", len(batch.body), 0)
				time.Sleep(time.Second)
				line := `{"url":"https://a.example/"}`
				if got := send(t, s, "POST", "/v1/links/batch", line, ndjson); got.Code != row.status {
					t.Errorf("status %d, want %d: %s", got.Code, row.status, got.Body)
				}
				time.Sleep(2 * snapshotStall)
				send(t, s, "POST", "/v1/links/batch", line, ndjson).wantStatus(200)
				if n, err := io.Copy(io.Discard, idle); n > int64(len(batch.body)) {
					t.Errorf("%d bytes came, %v", n, err)
				}
				if !s.capacity.unread.Add(maxUnread-row.unread) || s.capacity.unread.Add(1) {
					t.Error("the response has not given back exactly its bytes")
				}
			})
		})
	}
}

// Neither does a client that reads its response slowly.
func TestBatchAnswersThatAreReadSlowly(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s, err := New(Config{Service: &fakenode.Node{Name: "n1"}, MaxBatches: 1})
		if err != nil {
			t.Fatal(err)
		}
		s.capacity.unread.Add(maxUnread)
		slow := serveInMemory(t, s)()
		defer slow.Close()
		batch := changes()["POST /v1/links/batch"]
		batch.write(slow, "POST", "", len(batch.body), 0)
		for range 5 {
			time.Sleep(snapshotStall / 2)
			if _, err := io.CopyN(io.Discard, slow, 64<<10); err != nil {
				break
			}
		}
		send(t, s, "POST", "/v1/links/batch", `{"url":"https://a.example/"}`, ndjson).wantStatus(200)
	})
}
