package links

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

const (
	day     = 24 * time.Hour
	forever = "forever"
)

// Retention is GET /v1/cluster/retention.
func (h *Handler) Retention(ctx context.Context, c echo.Context) error {
	kept, err := h.Node.Retention(ctx, request.Level(c))
	if err != nil {
		return err
	}
	return respond.Member(c, "keep_expired", formatRetention(kept))
}

// SetRetention is PUT /v1/cluster/retention.
func (h *Handler) SetRetention(ctx context.Context, c echo.Context) error {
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

	kept, err := parseRetention(text)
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
	return respond.Member(c, "keep_expired", formatRetention(kept))
}

func parseRetention(text string) (fsm.Retention, error) {
	if text == forever {
		return fsm.KeptForever, nil
	}
	d, err := timetext.ParseDuration(text)
	kept := fsm.Retention(d.Milliseconds())
	if err != nil || d%day != 0 || !kept.IsValid() {
		return 0, problem.Field("keep_expired").Value("%.40q", text).Invalidf("want whole days from %s to %s, or %s",
			formatRetention(fsm.ShortestRetention), formatRetention(fsm.LongestRetention), forever)
	}
	return kept, nil
}

func formatRetention(kept fsm.Retention) string {
	if kept == fsm.KeptForever {
		return forever
	}
	return fmt.Sprintf("%dd", int64(kept)/day.Milliseconds())
}
