// Package admission makes expensive requests take turns. Go shares the cores evenly among
// goroutines, so hundreds of such requests at once would starve raft and the redirects, and their
// memory would add up.
//
// Each route states its [Cost]. A request that needs a slot goes through these steps:
//
//  1. It waits for the slot, but only so long that it keeps enough time for its work; see
//     [request.Queue]. Otherwise it is refused as busy, and has had no effect.
//  2. Its handler runs, unless the client has left.
//  3. It gives up the slot when its response begins, so a slow reader delays nobody. The response
//     counts against a budget of memory instead. Only beyond that budget does it keep the slot.
package admission

import (
	"context"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/optional"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// Handler handles the requests of a route.
type Handler = func(ctx context.Context, c echo.Context) error

// Cost says what the requests of a route must wait for. It adds that wait to the route's handler.
type Cost func(Handler) Handler

// Cheap is the Cost of a route that needs no slot. It adds nothing to the handler.
func Cheap(handler Handler) Handler { return handler }

// Either returns the Cost of a route whose query shows whether a request is light or heavy.
func Either(isLight func(echo.Context) bool, light, heavy Cost) Cost {
	return func(handler Handler) Handler {
		asLight, asHeavy := light(handler), heavy(handler)
		return func(ctx context.Context, c echo.Context) error {
			if isLight(c) {
				return asLight(ctx, c)
			}
			return asHeavy(ctx, c)
		}
	}
}

// Gate admits requests to slots. It is safe for concurrent use.
type Gate struct {
	Node    any // a *cluster.Node, or the adapter of another httpapi.Service
	Access  *access.Checker
	Sending *limits.Budget // bytes of the responses that are still being sent
	Waiting *limits.Budget // bytes of the large bodies that are received without a slot
}

// Work returns the cost of a route that needs one of the slots until its response begins. The
// body arrives first, so that a slow sender holds no slot. Only if the bodies that wait take too much
// memory is a large one received in the slot.
func (g *Gate) Work(slots *limits.Slots) Cost {
	return func(handler Handler) Handler {
		bodyFirst := afterBody(g.Upload(slots)(handler), false)
		slotFirst := g.Upload(slots)(afterBody(handler, true))

		return func(ctx context.Context, c echo.Context) error {
			size := c.Request().ContentLength
			if size < 0 {
				size = request.MaxBody
			}
			if size <= maxSmallBody || size > request.MaxBody { // the latter is refused unread
				return bodyFirst(ctx, c)
			}

			if !g.Waiting.Add(size) {
				g.Waiting.Add(-size)
				return slotFirst(ctx, c)
			}
			defer g.Waiting.Add(-size)
			return bodyFirst(ctx, c)
		}
	}
}

// maxSmallBody is the largest body that may always wait in memory. Its connection costs as much.
const maxSmallBody = 16 << 10

// afterBody returns a handler that receives the body, and then calls next unless the client has left.
func afterBody(next Handler, paced bool) Handler {
	return func(ctx context.Context, c echo.Context) error {
		if err := request.ReadAhead(c, paced); err != nil {
			return err
		}
		if err := CheckCaller(c); err != nil {
			return err
		}
		return next(ctx, c)
	}
}

// Upload is Work for a route whose body is too large to wait in memory. The handler reads it in the
// slot, as a [request.PacedBody].
func (g *Gate) Upload(slots *limits.Slots) Cost {
	return func(handler Handler) Handler {
		return func(ctx context.Context, c echo.Context) error {
			leave, err := g.Enter(ctx, c, slots)
			if err != nil {
				return err
			}
			defer leave()

			return handler(ctx, c)
		}
	}
}

// Read is Work for a route with the parameter consistency. The node catches up with the leader
// before the request takes its slot, so that a distant or missing leader does not tie up the slots.
func (g *Gate) Read(slots *limits.Slots) Cost {
	return func(handler Handler) Handler {
		inSlot := g.Work(slots)(handler)
		return func(ctx context.Context, c echo.Context) error {
			ctx, err := g.catchUp(ctx, c)
			if err != nil {
				return err
			}
			return inSlot(ctx, c)
		}
	}
}

// Transfer returns the cost of a route that holds a whole file or snapshot while it responds. The
// slots limit the number of those, so a request keeps its slot to the end. The handler must cut off
// a client that stalls.
func (g *Gate) Transfer(slots *limits.Slots) Cost {
	return func(handler Handler) Handler {
		return func(ctx context.Context, c echo.Context) error {
			t, err := g.await(ctx, c, slots)
			if err != nil {
				return err
			}
			defer t.end()

			return handler(ctx, c)
		}
	}
}

// Enter takes a slot for a handler that only learns from the body whether a request is expensive.
// The handler must call leave after it has responded.
func (g *Gate) Enter(ctx context.Context, c echo.Context, slots *limits.Slots) (leave func(), err error) {
	t, err := g.await(ctx, c, slots)
	if err != nil {
		return nil, err
	}

	c.Set(turnKey, t)
	c.Response().Before(t.beginResponse)
	return t.end, nil
}

// await waits until it is the request's turn.
func (g *Gate) await(ctx context.Context, c echo.Context, slots *limits.Slots) (*turn, error) {
	t := &turn{
		c:       c,
		client:  g.Access.Client(c),
		slots:   slots,
		sending: g.Sending,
	}
	if err := request.Queue(ctx, c.Request(), t.take); err != nil {
		return nil, err
	}

	if err := CheckCaller(c); err != nil {
		t.end()
		return nil, err
	}
	return t, nil
}

var errLeft = problem.Busy.Errorf("the client closed its connection before the request's turn")

// CheckCaller returns an error if the client has left. net/http notices that only once the body
// has been read, so a handler that reads a large body checks again before it acts.
func CheckCaller(c echo.Context) error {
	if c.Request().Context().Err() != nil {
		return errLeft
	}
	return nil
}

// freshener is the optional part of a node that catches up once for several reads.
type freshener interface {
	CatchUpOnce(ctx context.Context) (context.Context, error)
}

var _ freshener = (*cluster.Node)(nil)

// catchUp returns a context in which the reads of the request need not wait for the leader.
func (g *Gate) catchUp(ctx context.Context, c echo.Context) (context.Context, error) {
	level, err := request.ParseLevel(c.Request())
	if err != nil || level == cluster.Local {
		return ctx, err
	}

	node, err := optional.Part[freshener](g.Node, "catch up")
	if err != nil {
		return ctx, nil // such a Service catches up in each read
	}
	return node.CatchUpOnce(ctx)
}
