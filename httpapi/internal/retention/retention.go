// Package retention serves the routes that show and set how long the cluster keeps expired links. It has no state.
package retention

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/strictjson"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	Retention(ctx context.Context, l cluster.Level) (fsm.Retention, error)
	SetRetention(ctx context.Context, op *pb.SetRetention, idem *cluster.Idempotency) cluster.Outcome
}

// Handler serves /v1/cluster/retention. It is safe for concurrent use.
type Handler struct{ Node Node }

const (
	day     = 24 * time.Hour
	forever = "forever"
)

// Get is GET /v1/cluster/retention.
func (h Handler) Get(ctx context.Context, c echo.Context) error {
	kept, err := h.Node.Retention(ctx, request.Level(c))
	if err != nil {
		return err
	}
	return respond.Member(c, "keep_expired", format(kept))
}

// Set is PUT /v1/cluster/retention.
func (h Handler) Set(ctx context.Context, c echo.Context) error {
	body, err := request.RequireJSON(c)
	if err != nil {
		return err
	}
	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}
	var text string
	var force bool
	if err := strictjson.Decode(body, strictjson.NullIsWrong, strictjson.String("keep_expired", &text), strictjson.Bool("force", &force)); err != nil {
		return err
	}
	kept, err := parse(text)
	if err != nil {
		return err
	}
	err = respond.MarkOutcome(c, h.Node.SetRetention(ctx, &pb.SetRetention{ExpiredKept: int64(kept), Force: force}, idem))
	if errors.Is(err, fsm.ErrLinksDue) {
		return fmt.Errorf("%w; to delete them, repeat with force", err)
	}
	if err != nil {
		return err
	}
	return respond.Member(c, "keep_expired", format(kept))
}

func parse(text string) (fsm.Retention, error) {
	if text == forever {
		return fsm.KeptForever, nil
	}
	d, err := timetext.ParseDuration(text)
	kept := fsm.Retention(d.Milliseconds())
	if err != nil || d%day != 0 || !kept.IsValid() {
		return 0, problem.Invalidf("keep_expired %.40q: want whole days from %s to %s, or %s",
			text, format(fsm.DefaultRetention), format(fsm.LongestRetention), forever).About("keep_expired")
	}
	return kept, nil
}

func format(kept fsm.Retention) string {
	if kept == fsm.KeptForever {
		return forever
	}
	return fmt.Sprintf("%dd", int64(kept)/day.Milliseconds())
}
