package admission

import (
	"context"
	"runtime"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
)

const (
	// answerGrace is how long a client may wait before it reads a response, or a page of a file. It
	// must then read at request.BodyRate.
	answerGrace = time.Minute

	// pageWait is how long the next page of a file may wait for a slot. It outlasts the wait of any
	// request ahead in the queue, because it is too late to refuse this one.
	pageWait = request.MaxTimeout
)

// turnKey finds the turn of a request in its echo.Context.
const turnKey = "turn"

// turn is what one request holds: a slot while it works, and a part of the budget while it sends.
// Only the request's goroutine uses it.
type turn struct {
	c       echo.Context
	client  limits.Client
	slots   *limits.Slots
	sending *limits.Budget

	release func() // nil without a slot
	charged int64  // bytes of the budget
}

// take waits for the request's first slot.
func (t *turn) take(ctx context.Context) (err error) {
	// No handler reads the body of a GET. Once it is closed, HTTP/2 does not buffer it.
	if r := t.c.Request(); r.ProtoMajor > 1 && r.ContentLength != 0 && !request.IsMutation(r) {
		r.Body.Close()
	}

	t.release, err = t.slots.TakeBulky(ctx, t.client, bufferedSize(t.c))
	if err != nil {
		return err
	}

	// Work that neither blocks nor lasts for a time slice would never fill the slots. Its crowd
	// would wait in Go's run queue instead, ahead of raft. So everything in that queue goes first.
	runtime.Gosched()
	return nil
}

// bufferedSize returns how many bytes of a waiting body this process may have to buffer.
func bufferedSize(c echo.Context) int64 {
	r, size := c.Request(), request.BodySize(c)
	switch {
	case r.ProtoMajor < 2:
		return 0 // the body waits in the kernel
	case !request.IsMutation(r):
		return 0 // take has closed the body
	case size < 0:
		return request.StreamWindow
	default:
		return min(size, request.StreamWindow)
	}
}

// beginResponse runs before the header is written. A response without a length is small, or is
// sent in pages.
func (t *turn) beginResponse() {
	if t.release == nil || t.charged > 0 {
		return // the handler has failed, or SendPage has charged the first page
	}

	size, _ := strconv.ParseInt(t.c.Response().Header().Get("Content-Length"), 10, 64)
	t.beginSending(size)
}

// beginSending exchanges the slot for size bytes of the budget, if that has room.
func (t *turn) beginSending(size int64) {
	t.charged += size
	if t.sending.Add(size) {
		t.freeSlot()
	}
	respond.DeadlineOf(t.c).Within(answerGrace + time.Duration(size)*time.Second/request.BodyRate)
}

func (t *turn) freeSlot() {
	if t.release != nil {
		t.release()
		t.release = nil
	}
}

// end gives back all that the request holds.
func (t *turn) end() {
	t.freeSlot()
	t.sending.Add(-t.charged)
	t.charged = 0
}

// Yield lets the waiting requests go first, and then takes a slot again. A request that works in
// many steps calls it between them. Without a slot, it does nothing.
func Yield(ctx context.Context, c echo.Context) (err error) {
	t, ok := c.Get(turnKey).(*turn)
	if !ok {
		return nil
	}

	t.end()
	t.release, err = t.slots.Retake(ctx, t.client)
	return err
}

// SendPage sends a part of a long response, and holds no slot while the client reads it. If more
// pages follow, it waits for a slot again. It returns an error if the client has left.
func SendPage(c echo.Context, page []byte, more bool) error {
	if t, ok := c.Get(turnKey).(*turn); ok {
		t.beginSending(int64(len(page)))
	}
	if _, err := c.Response().Write(page); err != nil || !more {
		return err
	}
	respond.DeadlineOf(c).Clear()

	ctx, cancel := context.WithTimeout(c.Request().Context(), pageWait)
	defer cancel()
	if err := Yield(ctx, c); err != nil {
		return err
	}
	return CheckCaller(c)
}
