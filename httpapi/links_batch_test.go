package httpapi

import (
	"cmp"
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
			t.Fatalf("got the line %q, want JSON: %v", data, err)
		}
		all = append(all, o)
	}
	return all
}

func TestBatch(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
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
		got := outcomes(t, e)
		check.Equal(t, len(got), 9)
		want := []outcome{
			{Key: "one"}, {"", "invalid_url", 400, 2, ""}, {"", "invalid_request", 400, 3, ""}, {"", "alias_taken", 409, 4, ""},
			{Key: got[4].Key}, {"", "invalid_request", 400, 6, ""}, {Key: got[6].Key},
			{"", "body_too_large", 413, 8, ""}, {Key: "last"},
		}
		check.DeepEqual(t, got, want)
		check.Equal(t, node.stored(got[4].Key).Url, "https://b.example/")
		check.Equal(t, node.stored(got[6].Key).Url, "https://c.example/")
		e.wantIndexOf(node).wantHeader("Idempotent-Replay", "")

		// The second call looks up who has the alias.
		check.Equal(t, len(node.asked()), 2)
	})
}

// trustingNode accepts any key and receipt for a link. It does not store the link.
type trustingNode struct{ *testNode }

func (n trustingNode) CreateLinks(ctx context.Context, rs []cluster.CreateRequest) (outcomes []cluster.Outcome) {
	err := n.enter(ctx, "CreateLinks", rs)
	for _, r := range rs {
		key := cmp.Or(r.Create.TakenKey, r.Create.Alias, "aB3xZ9")
		outcomes = append(outcomes, cluster.Outcome{Key: key, Link: r.Create.Link, Index: 9, Err: err})
	}
	return outcomes
}

func TestBatchSharesReceipts(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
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
		for _, o := range outcomes(t, send(t, newServer(t, trustingNode{node}), "POST", "/v1/links/batch", body, ndjson)) {
			got = append(got, o.Key+o.Code)
		}
		var sizes []int
		for _, r := range node.argsOf("CreateLinks")[0].([]cluster.CreateRequest) {
			sizes = append(sizes, len(r.Create.Receipt))
		}
		want := "aaaaaa invalid_request cccccc dddddd eeeeee invalid_request invalid_request invalid_request invalid_request " +
			"invalid_receipt invalid_receipt body_too_large body_too_large mmmmmm invalid_request oooooo"
		check.Equal(t, strings.Join(got, " "), want)
		check.DeepEqual(t, sizes, []int{3 * maxLine, 3 * maxLine, 3, 0, 3, 3 * maxLine})
	})
}

func TestBatchLimits(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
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

		s = newServer(t, trustingNode{node}) // storing so many links would take long
		got := outcomes(t, send(t, s, "POST", "/v1/links/batch", strings.Repeat(line, maxLines)+"\n\n", ndjson))
		check.Equal(t, len(got), maxLines)
	})
}

func TestBatchReplay(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		one, two := `{"url":"https://a.example/"}`+"\n", `{"url":"https://b.example/"}`+"\n"
		key := "Idempotency-Key: " + strings.Repeat("k", 128)
		first := send(t, s, "POST", "/v1/links/batch", one+"bad\n"+two, ndjson, key).wantStatus(200).wantHeader("Idempotent-Replay", "")
		requests := node.argsOf("CreateLinks")[0].([]cluster.CreateRequest)
		for i, suffix := range []string{"#1", "#3"} {
			if idem := requests[i].Idempotency; !strings.HasSuffix(idem.Key, "k"+suffix) || len(idem.Fingerprint) != 16 {
				t.Errorf("request %d has %+v, want a key that ends in %s and a fingerprint of 16 bytes", i, idem, suffix)
			}
		}
		again := send(t, s, "POST", "/v1/links/batch", one+"bad\n"+two, ndjson, key).wantHeader("Idempotent-Replay", "true")
		check.Equal(t, strings.ReplaceAll(again.Body.String(), `,"replay":"unchanged"`, ""), first.Body.String())
		got := outcomes(t, send(t, s, "POST", "/v1/links/batch", one+two+two, ndjson, key).wantHeader("Idempotent-Replay", ""))
		was := outcomes(t, first)
		check.Equal(t, got[0].Key, was[0].Key)
		check.Equal(t, got[2].Key, was[2].Key)
		check.Equal(t, node.stored(got[1].Key).Url, "https://b.example/")
		check.Equal(t, node.counts().Links, 3)
		got = outcomes(t, send(t, s, "POST", "/v1/links/batch", two, ndjson, key))
		check.Equal(t, got[0].Code, "idempotency_mismatch")
	})
}

// findingNode changes what a replay finds: the links in other, or the error failure.
type findingNode struct {
	*testNode
	other   linksByKey
	failure error
}

func (n *findingNode) FindLinks(ctx context.Context, keys []string, found func(int, string, *pb.Link)) error {
	if n.failure != nil {
		return n.failure
	}
	return n.Node.FindLinks(ctx, keys, func(i int, at string, link *pb.Link) {
		found(i, at, cmp.Or(n.other[at], link))
	})
}

// A replay says what happened to its link, or that this is unknown.
func TestBatchReplayTellsWhatBecameOfLinks(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := &findingNode{testNode: newNode(t)}
		s := newServer(t, node)
		body := strings.Repeat(`{"url":"https://a.example/"}`+"\n", 4)
		batch := func() []outcome {
			return outcomes(t, send(t, s, "POST", "/v1/links/batch", body, ndjson, "Idempotency-Key: k"))
		}
		first := batch()
		wantReplays := func(got []outcome, replays ...string) {
			t.Helper()
			var want []outcome
			for i, replay := range replays {
				want = append(want, outcome{Key: first[i].Key, Replay: replay})
			}
			check.DeepEqual(t, got, want)
		}
		wantReplays(first, "", "", "", "")

		time.Sleep(time.Millisecond)
		send(t, s, "PATCH", "/v1/links/"+first[1].Key, `{"url":"https://b.example/"}`).wantStatus(200)
		send(t, s, "DELETE", "/v1/links/"+first[2].Key, "").wantStatus(204)

		// After a restore, another link can have the key.
		node.other = linksByKey{first[3].Key: {Url: "https://a.example/", CreatedAt: time.Now().UnixMilli()}}
		wantReplays(batch(), "unchanged", "changed", "deleted", "deleted")

		node.failure = cluster.ErrNoLeader
		wantReplays(batch(), "unknown", "unknown", "unknown", "unknown")
	})
}

// If an alias is taken by a link that is exactly the requested one, the error contains that link.
func TestBatchOwnAliases(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		created := yesterday()
		node := nodeWith(t, linksByKey{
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
		})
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
				t.Errorf("got %s (%v), want alias_taken with the link %q", data, err, want[0])
			}
			want = want[1:]
		}
	})
}

// A line with its own idempotency key creates one link, whatever batch it is part of.
func TestBatchLineKeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		line := func(url, key string) string {
			return fmt.Sprintf(`{"url":%q,"idempotency_key":%q}`+"\n", url, key)
		}
		one, two := line("https://a.example/", "1"), line("https://b.example/", "2")
		first := send(t, s, "POST", "/v1/links/batch", one+two, ndjson).wantStatus(200)
		again := send(t, s, "POST", "/v1/links/batch", two+one, ndjson, "Idempotency-Key: k").wantHeader("Idempotent-Replay", "true")
		was, is := outcomes(t, first), outcomes(t, again)
		if was[0].Key != is[1].Key || was[1].Key != is[0].Key {
			t.Errorf("got %v, then %v, want the same keys in reverse", was, is)
		}
		got := outcomes(t, send(t, s, "POST", "/v1/links/batch", line("https://c.example/", "1")+line("https://d.example/", strings.Repeat("k", 129))+line("https://e.example/", "\u00e9"), ndjson))
		for i, want := range []string{"idempotency_mismatch", "invalid_idempotency_key", "invalid_idempotency_key"} {
			if got[i].Code != want {
				t.Errorf("line %d: %v, want %s", i+1, got[i], want)
			}
		}
		send(t, s, "POST", "/v1/links", one).wantProblem(400, "invalid_request")
	})
}

// If the node refuses all lines of a batch, the whole batch is refused, so that clients try the next node.
func TestBatchWithoutLeader(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := failingNode(t, fmt.Errorf("x: %w", cluster.ErrNoLeader))
		s := newServer(t, node)
		body := `{"url":"https://a.example/"}` + "\nbad\n"
		send(t, s, "POST", "/v1/links/batch", body, ndjson).wantProblem(503, "no_leader")
		node.err = &cluster.UnknownOutcomeError{Request: "r"} // must never be merged into one error for the batch
		check.Equal(t, outcomes(t, send(t, s, "POST", "/v1/links/batch", body, ndjson))[0].Code, "outcome_unknown")
		node.err = errors.New("secret")
		e := send(t, s, "POST", "/v1/links/batch", body, ndjson)
		check.Equal(t, outcomes(t, e.wantNoText("secret"))[0].Code, "internal")
	})
}

// At most MaxBatches batches are in memory. The next one waits for a while.
func TestBatchesAreBounded(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		release := make(chan struct{})
		node := hookedNode(t, func(context.Context, string) { <-release })
		s := serverWith(t, Config{Service: node, MaxBatches: 1})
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
	t.Parallel()
	for name, row := range map[string]struct {
		unread int64
		status int
	}{"few": {0, 200}, "many": {maxBytesSending, 503}} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				s := serverWith(t, Config{Service: newNode(t), MaxBatches: 1})
				s.capacity.bytesSending.Add(row.unread)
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
					t.Errorf("%d bytes came before %v, want at most %d", n, err, len(batch.body))
				}
				if !s.capacity.bytesSending.Add(maxBytesSending-row.unread) || s.capacity.bytesSending.Add(1) {
					t.Error("the response has not given back exactly its bytes")
				}
			})
		})
	}
}

// Neither does a client that reads its response slowly.
func TestBatchAnswersThatAreReadSlowly(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: newNode(t), MaxBatches: 1})
		s.capacity.bytesSending.Add(maxBytesSending)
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
