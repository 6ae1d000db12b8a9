package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func madeLink(url string) *pb.Link {
	return &pb.Link{Url: url, CreatedAt: fakenode.Now.UnixMilli()}
}

const madeLinkJSON = `{"key":"%s","short_url":"https://kgs.example/%[1]s","url":"%s","created_at":"2026-03-04T05:06:07.089Z","redirect":302,"alias":false}`

// event returns an event as it is sent.
func event(id, name, data string) string {
	return fmt.Sprintf("id: %s\nevent: %s\ndata: %s\n\n", id, name, data)
}

// want reads as many lines as text has and compares them. It skips heartbeats, which can come at any time.
func (s *eventReader) want(text string) {
	s.t.Helper()
	var got strings.Builder
	for got.Len() < len(text) {
		var one strings.Builder
		for s.Scan() && s.Text() != "" {
			one.WriteString(s.Text() + "\n")
		}
		if one.Len() == 0 {
			s.t.Fatalf("the stream ended after %q: %v", got.String(), s.Err())
		}
		one.WriteByte('\n')
		if !strings.Contains(one.String(), "event: index") || strings.Contains(text, one.String()) {
			got.WriteString(one.String())
		}
	}
	if got.String() != text {
		s.t.Errorf("got\n%s want\n%s", got.String(), text)
	}
}

func TestWatchLinks(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		node := &fakenode.Node{}
		node.Replace(5)
		s := newServer(t, node)
		client := clientInMemory(t, s)
		watch := func(query, last string) *eventReader {
			return openStreamOf(t, client, "http://n1/v1/watch"+query, last)
		}
		first := watch("", "")
		first.want(event("5", "index", `{"index":5,"age_ms":42}`))
		node.Change(6,
			fsm.Change{Kind: fsm.LinkCreated, Key: "aaaaaa", Link: madeLink("https://a.example/?<&>")},
			fsm.Change{Kind: fsm.LinkCreated, Key: "bbbbbb", Link: madeLink("https://b.example/")})
		node.Change(7)
		node.Change(8, fsm.Change{Kind: fsm.LinkDeleted, Key: "aaaaaa"})
		changed := madeLink("https://c.example/")
		changed.UpdatedAt, changed.Paused = changed.CreatedAt+1, true
		node.Change(10, fsm.Change{Kind: fsm.LinkChanged, Key: "bbbbbb", Link: changed})
		all := []string{
			event("6-0", "created", fmt.Sprintf(madeLinkJSON, "aaaaaa", "https://a.example/?<&>")),
			event("6", "created", fmt.Sprintf(madeLinkJSON, "bbbbbb", "https://b.example/")),
			event("8", "deleted", `{"key":"aaaaaa","index":8}`),
			event("10", "changed", strings.TrimSuffix(fmt.Sprintf(madeLinkJSON, "bbbbbb", "https://c.example/"), "}")+`,"updated_at":"2026-03-04T05:06:07.090Z","paused":true}`),
		}
		first.want(strings.Join(all, ""))

		// The rest is the same from any starting point. The header takes precedence.
		for after, id := range []string{"5", "6-0", "7", "8", "10"} {
			rest := event(id, "index", fmt.Sprintf(`{"index":%s,"age_ms":42}`, strings.TrimSuffix(id, "-0"))) + strings.Join(all[after:], "")
			watch("?after="+id, "").want(rest)
			watch("?after=5", id).want(rest)
		}

		// A restore ends all watches with a reason.
		node.Replace(20)
		for _, line := range first.until("event: gone", "") {
			if strings.HasPrefix(line, "id:") {
				t.Errorf("%q would be sent back", line)
			}
		}
		first.until("data: {", `"status":410,"detail":"these changes are no longer available at this node`)
		if err := first.end(); err != nil {
			t.Error(err)
		}
		send(t, s, "GET", "/v1/watch", "", "Last-Event-ID: 10").wantProblem(410, "watch_gone", "list the links", "changes after 10 were requested", "after 20")
		send(t, s, "HEAD", "/v1/watch", "").wantStatus(200).wantHeader("Content-Type", "text/event-stream").wantBody("")
	})
}

// A stream without changes regularly reports the position in the log and its age.
func TestWatchLinksBeats(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		node := &fakenode.Node{}
		watcher := openStreamOf(t, clientInMemory(t, newServer(t, node)), "http://n1/v1/watch", "")
		for range 3 {
			watcher.until("data: ", `{"index":0,"age_ms":42}`)
		}
		node.Change(9) // an entry without link changes
		watcher.until("id: 9", "")
		watcher.until("data: ", `{"index":9,"age_ms":42}`)
	})
}

func TestWatchLinksBadInput(t *testing.T) {
	node := &fakenode.Node{}
	s := newServer(t, node)
	for _, id := range []string{"", "x", "-1", "+1", "01", "1-", "1-x", "1,5", "18446744073709551616", "0-0", strings.Repeat("9", 1000)} {
		send(t, s, "GET", "/v1/watch?after="+url.QueryEscape(id), "").wantProblem(400, "invalid_request", "after", "want an event id")
		if id != "" {
			send(t, s, "GET", "/v1/watch?after=1", "", "Last-Event-ID: "+id).wantProblem(400, "invalid_request", "Last-Event-ID")
		}
	}
	wantUnasked(t, node)
	send(t, s, "POST", "/v1/watch", "").wantProblem(405, "method_not_allowed")
	node.Err = cluster.ErrNoLeader
	send(t, s, "GET", "/v1/watch?after=7", "").wantProblem(503, "no_leader")
	wantOpenStreams(t, s, 0)
}

// A client that reads nothing loses its stream, and does not block others until then.
func TestAClientThatTakesNothing(t *testing.T) {
	node := &fakenode.Node{}
	s := newServer(t, node)
	w := &stuck{httptest.NewRecorder(), make(chan time.Time, 1), make(chan struct{})}
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.ServeHTTP(w, httptest.NewRequest("GET", "/v1/watch", nil))
	}()
	if left := time.Until(<-w.deadline); left > streamStall {
		t.Errorf("it may take nothing for %v", left)
	}
	for i := range uint64(10_000) {
		node.Change(i+1, fsm.Change{
			Kind: fsm.LinkCreated,
			Key:  fmt.Sprint("key-", i),
			Link: madeLink("https://a.example/"),
		})
	}
	close(w.over)
	<-done
}

// It does not delay a shutdown for long either.
func TestAClientThatTakesNothingAtTheEnd(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, &fakenode.Node{})
		done := make(chan struct{})
		go func() {
			defer close(done)
			s.ServeHTTP(&slow{httptest.NewRecorder(), make(chan time.Time, 8)}, httptest.NewRequest("GET", "/v1/watch", nil))
		}()
		synctest.Wait()
		began := time.Now() // in virtual time
		s.drain.Begin()
		<-done
		if took := time.Since(began); took != s.drain.Linger {
			t.Errorf("it ends after %v, want %v", took, s.drain.Linger)
		}
	})
}

// slow accepts no data until its latest deadline has passed.
type slow struct {
	*httptest.ResponseRecorder
	deadline chan time.Time
}

func (w *slow) SetWriteDeadline(at time.Time) error {
	w.deadline <- at
	return nil
}

func (w *slow) Write([]byte) (int, error) {
	var over <-chan time.Time
	for {
		select {
		case at := <-w.deadline:
			over = time.After(time.Until(at))
		case <-over:
			return 0, errors.New("i/o timeout")
		}
	}
}

// stuck accepts no data until its deadline has passed.
type stuck struct {
	*httptest.ResponseRecorder
	deadline chan time.Time // the first deadline
	over     chan struct{}
}

func (w *stuck) SetWriteDeadline(at time.Time) error {
	select {
	case w.deadline <- at:
	default:
	}
	return nil
}

func (w *stuck) Write([]byte) (int, error) {
	<-w.over
	return 0, errors.New("i/o timeout")
}

var _ http.ResponseWriter = (*stuck)(nil)
