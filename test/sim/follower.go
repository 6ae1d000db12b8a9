package sim

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// follower watches the changes of links at one node after the other, and goes on after
// the last event that it has seen.
type follower struct {
	w      *world
	random *rand.Rand
	after  string    // id of the last event; "" at first, and when the next ones are gone
	parts  []*stream // without a gap in themselves
}

// stream is what followed on a place in the log.
type stream struct {
	from, to fsm.ChangeID
	changes  []change
}

// change is an event of a stream.
type change struct {
	id             fsm.ChangeID
	kind, key, url string
}

func (f *follower) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(f.random.IntN(int(200 * time.Millisecond)))):
		}
		if alive := f.w.alive(); len(alive) > 0 {
			f.watch(alive[f.random.IntN(len(alive))], time.Duration(f.random.IntN(int(8*time.Second))), stop)
		}
	}
}

// watch reads the stream of one node for a while.
func (f *follower) watch(p *process, d time.Duration, stop <-chan struct{}) {
	ctx, leave := context.WithTimeout(context.Background(), d)
	defer leave()
	path := "/v1/watch"
	if f.after != "" {
		path += "?after=" + f.after
	}
	answer, ended := &events{more: make(chan struct{}, 1), recorder: httptest.NewRecorder()}, make(chan struct{})
	go func() {
		defer close(ended)
		p.http.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
	}()
	for over := false; !over; {
		select {
		case <-answer.more:
		case <-ended:
			over = true
		case <-p.dead:
			return // what it said last is on its way for ever
		case <-stop:
			return
		}
		for event := range bytes.SplitSeq(answer.take(over), []byte("\n\n")) {
			if event = bytes.TrimSpace(event); len(event) > 0 && !p.isDead() && !f.see(p, event) {
				return
			}
		}
	}
}

// see takes an event, or a problem; false: this stream ends.
func (f *follower) see(p *process, event []byte) bool {
	var id, kind, data string
	for line := range bytes.SplitSeq(event, []byte("\n")) {
		name, value, _ := bytes.Cut(line, []byte(": "))
		switch string(name) {
		case "id":
			id = string(value)
		case "event":
			kind = string(value)
		case "data":
			data = string(value)
		}
	}
	var body struct{ Key, URL, Code string }
	if err := json.Unmarshal([]byte(cmp.Or(data, string(event))), &body); err != nil {
		f.w.violate("watch", "%s tells of %q", p.name, event)
		return false
	}
	if body.Code != "" { // the list would say what is there now
		if body.Code == "watch_gone" {
			f.after = ""
		}
		return false
	}
	at, ok := fsm.ParseChangeID(id)
	if !ok {
		f.w.violate("watch", "%s tells of %q", p.name, event)
		return false
	}
	at.Log = 0 // it is named from some version on
	if f.after == "" {
		f.parts = append(f.parts, &stream{from: at, to: at})
	}
	f.after = id
	part := f.parts[len(f.parts)-1]
	if order := at.Compare(part.to); order < 0 || order == 0 && kind != "index" {
		f.w.violate("watch", "%s tells of %s after %s: %s", p.name, at, part.to, data)
	}
	part.to = at
	if kind != "index" {
		part.changes = append(part.changes, change{at, kind, body.Key, body.URL})
	}
	return true
}

// events is the answer to a request that does not end.
type events struct {
	mu       sync.Mutex
	recorder *httptest.ResponseRecorder
	more     chan struct{}
}

func (e *events) Header() http.Header { return e.recorder.Header() }

func (e *events) WriteHeader(status int) { e.recorder.WriteHeader(status) }

func (e *events) Write(p []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.recorder.Write(p)
}

// Flush implements http.Flusher.
func (e *events) Flush() {
	select {
	case e.more <- struct{}{}:
	default:
	}
}

// take returns the events that have arrived as a whole, or all at the end.
func (e *events) take(over bool) []byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	body := e.recorder.Body.Bytes()
	whole := len(body)
	if !over {
		whole = bytes.LastIndex(body, []byte("\n\n")) + 1
	}
	return slices.Clone(e.recorder.Body.Next(whole))
}

// follow starts some followers.
func (w *world) follow(working *sync.WaitGroup, stop <-chan struct{}) {
	var all followers
	for i := range 3 {
		f := &follower{w: w, random: rand.New(rand.NewPCG(w.plan.seed, uint64(300+i)))}
		all = append(all, f)
		working.Go(func() { f.run(stop) })
	}
	w.judges = append(w.judges, all.judge)
}

type followers []*follower

// judge sees that each stream has all that was acknowledged between its first and its last
// event, and all that another one has.
func (all followers) judge(w *world) {
	known := map[fsm.ChangeID]change{}
	for _, f := range all {
		for _, part := range f.parts {
			for _, c := range part.changes {
				if other, ok := known[c.id]; ok && other != c {
					w.violate("watch", "two streams differ: %v, %v", other, c)
				}
				known[c.id] = c
			}
		}
	}
	for _, op := range w.history.Ops() {
		var want change
		switch {
		case op.Outcome != oracle.OK || op.Index == 0:
			continue
		case op.Kind == oracle.Create:
			want = change{kind: "created", key: op.GotKey, url: op.URL}
		case op.Kind == oracle.Update:
			want = change{kind: "changed", key: op.Key, url: op.GotURL}
		case op.Kind == oracle.Delete:
			want = change{kind: "deleted", key: op.Key}
		default:
			continue
		}
		for _, f := range all {
			f.judge(op.Index, want)
		}
	}
	ids := slices.SortedFunc(func(yield func(fsm.ChangeID) bool) {
		for id := range known {
			if !yield(id) {
				return
			}
		}
	}, fsm.ChangeID.Compare)
	for _, f := range all {
		for _, part := range f.parts {
			first, _ := slices.BinarySearchFunc(ids, part.from, fsm.ChangeID.Compare)
			if first < len(ids) && ids[first] == part.from {
				first++
			}
			for i, id := range ids[first:] {
				if id.Compare(part.to) > 0 {
					break
				}
				if i >= len(part.changes) || part.changes[i].id != id {
					w.violate("watch", "a stream from %s to %s lacks %v", part.from, part.to, known[id])
					break
				}
			}
		}
	}
}

// judge sees that the streams that passed an index have a change of it.
func (f *follower) judge(index uint64, want change) {
	for _, part := range f.parts {
		if part.from.Index >= index || part.to.Index <= index {
			continue
		}
		at, _ := slices.BinarySearchFunc(part.changes, fsm.ChangeID{Index: index}, func(c change, id fsm.ChangeID) int {
			return c.id.Compare(id)
		})
		found := slices.ContainsFunc(part.changes[at:], func(c change) bool {
			return c.id.Index == index && c.kind == want.kind && c.key == want.key && c.url == want.url
		})
		if !found {
			f.w.violate("watch", "a stream from %s to %s does not tell that %s", part.from, part.to, fmt.Sprint(want.key, " was ", want.kind, " at ", index, " ", want.url))
		}
	}
}
