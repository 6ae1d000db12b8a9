package visitreports

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/admission"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// This file deals with the visits that wait in the cluster's journal, and that most reports lack meanwhile. A report
// says up to when it has counted, and a client can wait for the rest.

// readTime returns a time such that a read which starts now sees all that has reached the log before it.
func (h *Handler) readTime(ctx context.Context, c echo.Context) time.Time {
	now := h.Node.Now()
	age := admission.SinceCatchUp(ctx)
	if request.Level(c) == cluster.Local {
		age, _ = h.Node.Age()
	}
	return now.Add(-age).Truncate(time.Millisecond).UTC()
}

// counted returns how far a report goes. unfolded is as in fsm.VisitReport.
func counted(readAt time.Time, unfolded int64) client.Counted {
	if unfolded == 0 {
		return client.Counted{CountedUntil: readAt}
	}
	return client.Counted{CountedUntil: time.UnixMilli(min(unfolded, readAt.UnixMilli())).UTC(), Lagging: true}
}

// markCounted says how far a CSV file goes.
func markCounted(c echo.Context, counted client.Counted) {
	c.Response().Header().Set("X-Kgs-Counted-Until", strictjson.FormatTime(counted.CountedUntil.UnixMilli()))
}

const (
	waitStep = time.Second     // of one request
	maxWait  = 3 * time.Minute // of all steps

	// waitCursor has the position in the journal, and the start of the wait in Unix seconds. No other cursor has
	// a colon.
	waitCursor = "%d:%d"
)

// Journal is what Wait needs of a *cluster.Node.
type Journal interface {
	Now() time.Time
	AwaitVisits(ctx context.Context, end uint64, patience time.Duration) (uint64, error)
}

// IsWaitCursor reports whether a cursor can come from Wait.
func IsWaitCursor(cursor string) bool { return strings.Contains(cursor, ":") }

// Wait is one step of a wait for the visits that were in the log at its first step, whose cursor is "". It returns
// the cursor of the next step, or "" once all reports include these visits.
func Wait(ctx context.Context, journal Journal, cursor string) (next string, err error) {
	end, began := uint64(0), journal.Now().Unix()
	if cursor != "" {
		if _, err := fmt.Sscanf(cursor, waitCursor, &end, &began); err != nil || cursor != fmt.Sprintf(waitCursor, end, began) {
			return "", problem.Field("cursor").Invalidf("want the unchanged next_cursor of the previous step")
		}
	}

	deadline, _ := ctx.Deadline()
	end, err = journal.AwaitVisits(ctx, end, min(waitStep, time.Until(deadline)/4))
	switch {
	case err != nil || end == 0:
		return "", err
	case journal.Now().Sub(time.Unix(began, 0)) > maxWait:
		return "", problem.Busy.Errorf("the latest visits were not counted within three minutes")
	}
	return fmt.Sprintf(waitCursor, end, began), nil
}

// WaitForVisits is GET /v1/visits/wait.
func (h *Handler) WaitForVisits(ctx context.Context, c echo.Context) error {
	next, err := Wait(ctx, h.Node, c.QueryParam("cursor"))
	if err != nil {
		return err
	}

	var step struct {
		Next *string `json:"next_cursor"`
	}
	if next != "" {
		step.Next = &next
	}
	return respond.JSON(c, http.StatusOK, step)
}
