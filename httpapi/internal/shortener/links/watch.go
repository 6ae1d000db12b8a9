package links

import (
	"bytes"
	"context"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/stream"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// Watch is GET /v1/watch. It streams the changes of links as server-sent events, in the order in which this node
// applies them from the raft log. An event's id is its position in the log, so a client can continue after any event,
// on any node. These are the events:
//   - "index" comes first, and then every few seconds. It has this node's position in the log, and the milliseconds
//     since the node heard from the leader.
//   - "created" and "changed" have the link as it was right after the change.
//   - "deleted" has the link's key and domain.
//   - "gone" ends the stream, and says that this node does not have the next changes. Its data is an error in the API's
//     format.
func (h *Handler) Watch(ctx context.Context, c echo.Context) error {
	after, err := watchAfter(c.Request())
	if err != nil {
		return err
	}

	leave, err := h.Stream.Enter(c)
	if err != nil {
		return err
	}
	defer leave()

	watch, err := h.Node.WatchLinks(ctx, after)
	if err != nil {
		return err
	}

	stream := h.Stream.Begin(c, stream.MaxSilence)
	if stream == nil {
		return nil
	}
	defer stream.End()

	domain := access.Domain(c)
	out := respond.GetBuffer()
	defer respond.PutBuffer(out)

	h.appendIndex(out, watch.After())
	for beat, on := false, true; on; out.Reset() {
		changes, more, err := watch.Next()
		for _, change := range changes {
			if err == nil && fsm.InDomain(change.Key, domain) {
				err = h.appendChange(out, c.Request(), change)
			}
		}

		switch {
		case err != nil:
			p := problem.From(err)
			if p.Kind == problem.Internal {
				h.Log.Error("watch failed", "after", watch.After(), "error", err)
			}
			out.WriteString("event: gone\ndata: ")
			_ = strictjson.Encode(out, p.Body())
			out.WriteByte('\n')
			stream.Send(out.Bytes())
			return nil
		case more == nil:
			more = closedChannel
		case beat:
			h.appendIndex(out, watch.After())
			beat = false
		}

		if out.Len() > 0 && !stream.Send(out.Bytes()) {
			return nil
		}

		var due bool
		due, on = stream.Wait(more)
		beat = beat || due
	}

	return nil
}

// closedChannel is a closed channel, for streams with more changes to read.
var closedChannel = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// watchAfter returns the id of the last event that the client has seen, from the header Last-Event-ID or the query
// parameter "after". Without either, it returns the zero value, and the watch starts with new changes. The header takes
// precedence, because a browser that reconnects sends the header along with its original, outdated query.
func watchAfter(r *http.Request) (after fsm.ChangeID, err error) {
	query := r.URL.Query()
	name, text := "Last-Event-ID", r.Header.Get("Last-Event-ID")
	if text == "" {
		if !query.Has("after") {
			return after, nil
		}
		name, text = "after", strings.TrimSpace(query.Get("after")) // as for a cursor
	}

	after, ok := fsm.ParseChangeID(text)
	if !ok {
		return after, problem.Invalidf("%s %.80q: want an event id, or a log index from X-Kgs-Index", name, text)
	}
	return after, nil
}

var eventNames = map[fsm.ChangeKind]string{
	fsm.LinkCreated: "created", fsm.LinkChanged: "changed", fsm.LinkDeleted: "deleted",
}

func (h *Handler) appendChange(out *bytes.Buffer, r *http.Request, change fsm.Change) error {
	beginEvent(out, change.ID, eventNames[change.Kind])
	var err error
	if change.Link != nil {
		err = linkjson.Append(h.Site, out, r, change.Key, change.Link)
	} else {
		domain, key := fsm.SplitID(change.Key)
		err = strictjson.Encode(out, struct {
			Key    string `json:"key"`
			Domain string `json:"domain,omitempty"`
			Index  uint64 `json:"index"`
		}{key, domain, change.ID.Index})
	}

	out.WriteByte('\n') // ends the event, after the line of data
	return err
}

func (h *Handler) appendIndex(out *bytes.Buffer, at fsm.ChangeID) {
	beginEvent(out, at, "index")
	age, _ := h.Node.Age()
	_ = strictjson.Encode(out, struct {
		Index uint64 `json:"index"`
		Age   int64  `json:"age_ms"`
	}{at.Index, age.Milliseconds()})
	out.WriteByte('\n')
}

func beginEvent(out *bytes.Buffer, id fsm.ChangeID, name string) {
	for _, text := range []string{"id: ", id.String(), "\nevent: ", name, "\ndata: "} {
		out.WriteString(text)
	}
}
