package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	observer "github.com/kgs-cluster/kgs/internal/attempt"
)

// Kinds of an Event.
const (
	LinkCreated = "created"
	LinkChanged = "changed"
	LinkDeleted = "deleted"
	LogIndex    = "index" // no change, but the node's position in the log
)

// Event is a change of a link, or a LogIndex. Check Kind: a nil Link does not imply a deletion.
type Event struct {
	ID     string // for continuing after this event, at any node
	Kind   string
	Key    string        // of the link
	Domain string        // of the link; "": the default domain
	Link   *Link         // right after the change; nil for LinkDeleted and for LogIndex
	Index  uint64        // for LogIndex and deletions
	Age    time.Duration // for LogIndex: the time since the node heard from the leader
}

const (
	watchStale  = 10 * time.Second // a node that has not heard from the leader for so long is replaced
	watchSteady = maxBackoff       // a stream that lasted so long may be reopened at once
	maxEvent    = 1 << 20          // bytes of data
)

// LinkHandler receives the events of WatchLinks. Any function may be nil. An error ends the watch.
type LinkHandler struct {
	// Put is called with a link that was created or changed.
	Put func(Link) error
	// Delete is called with the key of a link that was deleted; for AllDomains, with its
	// [Link.Name].
	Delete func(key string) error
	// Checkpoint is called after each change has been handled, and every few seconds without
	// one. A later watch that starts after id continues from there.
	Checkpoint func(id string) error
}

// WatchLinks is like [Client.Watch], but calls a separate function for each kind of event. Most
// programs should use it.
func (c *Client) WatchLinks(ctx context.Context, after string, h LinkHandler) error {
	return c.Watch(ctx, after, func(e Event) (err error) {
		switch {
		case e.Link != nil && h.Put != nil:
			err = h.Put(*e.Link)
		case e.Kind == LinkDeleted && h.Delete != nil && c.domain == AllDomains:
			err = h.Delete(linkName(e.Domain, e.Key))
		case e.Kind == LinkDeleted && h.Delete != nil:
			err = h.Delete(e.Key)
		}
		if err == nil && h.Checkpoint != nil {
			err = h.Checkpoint(e.ID)
		}
		return err
	})
}

// Watch streams the changes of links. It calls handle for each change, one at a time. Every change is delivered once,
// in order. handle also gets progress markers (see LogIndex).
//
// The parameter "after" says where to start: after an event id, or after a log index. With "", Watch delivers only new
// changes.
//
// If a node ends the stream, is unreachable or is cut off from the leader, Watch continues at the next node. While
// streams keep ending early, Watch waits up to 2 s between attempts. If no node can be reached at the start, Watch
// gives up after some seconds. Once it has reached a node, it keeps trying without a timeout.
//
// Watch returns when ctx ends, when handle returns an error, or when a node refuses the request. The error has
// CodeWatchGone if no node still has all the missed changes, for example after a restore. In that case, list the links,
// and watch again from the LinkPage.WatchAfter of the first page.
func (c *Client) Watch(ctx context.Context, after string, handle func(Event) error) error {
	w := &watching{after: after, handle: handle}
	errs := make([]error, len(c.nodes))
	gone := map[int]error{} // errors of nodes that lack the next changes, since the last event
	at := int(c.current.Load())
	for fails, short, reached := 0, 0, false; ; { // fails: streams in a row without an event; short: streams that ended early
		began := time.Now()
		got, err := c.watchAt(ctx, at, w, c.awaitsLeader(fails))
		switch {
		case w.failed != nil:
			return w.failed
		case ctx.Err() != nil:
			return ctx.Err()
		}

		if got {
			fails, reached = 0, true
			clear(gone)
			if time.Since(began) >= watchSteady {
				short = 0
			}
		}

		if HasCode(err, CodeWatchGone) {
			gone[at] = err
		} else if isFinal(err) {
			return err
		}

		errs[at] = &addressError{c.nodes[at].name, c.nodes[at].withProxy(err)}
		observer.Waiting(ctx, errs[at])
		fails++
		late := fails >= maxRounds*len(c.nodes)
		switch {
		case gone[at] != nil && (late || len(gone) == len(c.nodes)):
			return err
		case late && !reached && len(gone) == 0:
			return newExhaustedError(errs, nil, false)
		}

		select {
		case <-time.After(backoff(1 + short/len(c.nodes))):
		case <-ctx.Done():
			return ctx.Err()
		}

		short++
		at = (at + 1) % len(c.nodes)
	}
}

// watching is the state of a Watch.
type watching struct {
	after  string
	handle func(Event) error
	failed error // error of handle
	stale  int   // consecutive nodes that were cut off
}

var errStale = errors.New("this node is cut off from the leader")

// watchAt reads the stream of one node until it ends. got reports whether there was an event.
func (c *Client) watchAt(ctx context.Context, at int, w *watching, awaitsLeader bool) (got bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	silence := hedgeDelay(timeLeft(ctx), len(c.nodes))
	get := &call{method: http.MethodGet, path: "/v1/watch", stream: true, hold: silence / 10 * 9} // lets the node report why it cannot serve
	if w.after != "" {
		get.query = url.Values{"after": {w.after}}
	}

	t := c.newAttempt(ctx, get, at)
	t.awaitsLeader = awaitsLeader
	defer func() {
		t.avoidNode(err)
		if cannotServe(err) { // otherwise the other calls stay, and keep seeing their own changes
			c.moveOn(at)
		}
	}()

	silent := time.AfterFunc(silence, func() { t.cancel(errSilent) })
	t.send(never)
	silent.Stop()
	if t.err != nil {
		return false, t.err
	}
	defer t.response.Body.Close()

	lines := bufio.NewScanner(t.response.Body)
	lines.Buffer(nil, maxEvent)
	var event Event
	var data string
	for lines.Scan() {
		switch field, value, _ := strings.Cut(lines.Text(), ": "); field {
		case "id":
			event.ID = value
		case "event":
			event.Kind = value
		case "data":
			data = value
		}

		if lines.Text() != "" || data == "" {
			continue
		}
		if err := w.take(event, data, len(c.nodes)); err != nil {
			return got, err
		}

		event = Event{}
		data = ""
		got = true
		observer.Done(ctx)
	}

	if err := lines.Err(); err != nil {
		return got, err
	}
	return got, io.EOF
}

// take passes an event to handle. An error ends the stream.
func (w *watching) take(event Event, data string, nodes int) error {
	var err error
	switch event.Kind {
	case LinkCreated, LinkChanged:
		event.Link = &Link{}
		err = json.Unmarshal([]byte(data), event.Link)
		event.Key, event.Domain = event.Link.Key, event.Link.Domain
	case LinkDeleted, LogIndex:
		var body struct {
			Key    string `json:"key"`
			Domain string `json:"domain"`
			Index  uint64 `json:"index"`
			Age    int64  `json:"age_ms"`
		}
		err = json.Unmarshal([]byte(data), &body)
		event.Key, event.Domain, event.Index, event.Age = body.Key, body.Domain, body.Index, time.Duration(body.Age)*time.Millisecond
	case "gone":
		gone := &Error{}
		if err = json.Unmarshal([]byte(data), gone); err == nil {
			return gone
		}
	default:
		return nil // from a newer release
	}

	if err != nil {
		return fmt.Errorf("invalid event %s %q: %w", event.ID, event.Kind, err)
	}

	w.failed = w.handle(event)
	if w.failed != nil {
		return w.failed
	}

	w.after = event.ID
	switch {
	case event.Kind != LogIndex || event.Age < watchStale:
		w.stale = 0
	case nodes == 1: // there may be any number of nodes behind the address
		return errStale
	case w.stale < nodes-1: // otherwise all nodes are cut off: stay with this one
		w.stale++
		return errStale
	}
	return nil
}
