package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// A kind is a class of calls with budgets of its own. So calls that are slow, or that wait for a
// leader or an index, do not starve those that a node could answer.
type kind int

const (
	takeKind kind = iota
	longKind
	writeKind
	readKind
	localReadKind // needs no leader

	kinds
)

func (c *call) kind() kind {
	switch {
	case c.takes > 0:
		return takeKind
	case c.isLong():
		return longKind
	case !c.reads():
		return writeKind
	case c.query.Get("consistency") == "local" || !strings.HasPrefix(c.path, "/v1/"):
		return localReadKind
	}
	return readKind
}

// A lane is what the calls of one kind share.
type lane struct {
	calls  *budget
	hedges *budget // for calls with more than one open attempt

	hedgeLostAt atomic.Pointer[time.Time] // see hedgePause

	// obstacle is why the latest attempt has failed, if that could happen to any call; nil after a success.
	obstacle atomic.Pointer[addressError]
	// isMultiplexed says that the latest success has come by HTTP/2.
	isMultiplexed atomic.Bool
}

func newLanes() (lanes [kinds]*lane) {
	for i := range lanes {
		lanes[i] = &lane{calls: newBudget(minCalls, baseCalls), hedges: newBudget(minHedges, baseHedges)}
	}
	return lanes
}

// limits returns the limits for the call's slots. With HTTP/1.1, each running call needs a
// connection, and thousands of those halve the rate of the nodes. So it gets a shorter horizon.
func (r *runningCall) limits() limits {
	if r.lane.isMultiplexed.Load() {
		return limits{longPath, r.hedgeDelay / 2}
	}
	return limits{shortPath, r.hedgeDelay / 2}
}

// noteFailure makes an attempt's error the obstacle, unless it is about that request alone.
func (l *lane) noteFailure(at *node, err error) {
	if refusal, ok := errors.AsType[*Error](err); ok {
		if refusal.Status != http.StatusServiceUnavailable || refusal.Code == "" || refusal.Line > 0 {
			return
		}

		general := *refusal
		general.Returned = 0
		err = &general
	}
	l.obstacle.Store(&addressError{at.name, err})
}

// notSent returns the error of a call that has got no slot. It names what holds up the other calls.
func (l *lane) notSent(ctx context.Context) error {
	cause := cmp.Or(ctx.Err(), context.DeadlineExceeded)
	if obstacle := l.obstacle.Load(); obstacle != nil {
		cause = newExhaustedError([]error{obstacle}, cause, false)
	}
	return fmt.Errorf("%w: %w", ErrNotSent, cause)
}
