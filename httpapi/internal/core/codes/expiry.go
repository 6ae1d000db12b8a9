package codes

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// TakeUpdater changes when the codes of a take expire.
type TakeUpdater interface {
	UpdateTake(ctx context.Context, op *pb.UpdateTake, idem *cluster.Idempotency) (expiresAt int64, _ cluster.Outcome)
}

type updatedTakeJSON struct {
	Take      uint64 `json:"take,string"`
	Codes     int    `json:"codes"`
	ExpiresAt string `json:"expires_at,omitempty"`
}

// UpdateTake is PATCH /v1/keyspaces/{name}/takes/{id}.
func (h *Handler) UpdateTake(ctx context.Context, c echo.Context) error {
	op := &pb.UpdateTake{Keyspace: request.PathParam(c, "name")}
	body, err := decodeExpiry(c, op)
	if err != nil {
		return err
	}
	if err := keys.CheckSpaceName(op.Keyspace); err != nil {
		return err
	}
	if op.Take, err = parseTake(request.PathParam(c, "id")); err != nil {
		return err
	}
	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}

	expiresAt, outcome := h.node.UpdateTake(ctx, op, idem)
	err = respond.MarkOutcome(c, outcome)
	switch {
	case errors.Is(err, fsm.ErrLinkTimes):
		return problem.InvalidTimes.Errorf("that time has passed by the cluster's clock: give a later one, or revoke the batch")
	case errors.Is(err, fsm.ErrCodeRevoked):
		return problem.CodeRevoked.Errorf("the whole batch was revoked, and no expiry makes it valid again: issue new codes")
	case err != nil:
		return err
	}

	return respond.JSON(c, http.StatusOK, updatedTakeJSON{
		Take:      op.Take,
		Codes:     outcome.Count,
		ExpiresAt: strictjson.OptionalTime(expiresAt),
	})
}

// decodeExpiry reads the new expiry into op, and returns the body.
func decodeExpiry(c echo.Context, op *pb.UpdateTake) ([]byte, error) {
	var timeText, ttlText *string
	body, err := request.Decode(c, strictjson.NullIsAbsent,
		strictjson.Time("expires_at", &timeText),
		strictjson.Duration("ttl", &ttlText))
	if err != nil {
		return nil, err
	}
	if (timeText == nil) == (ttlText == nil) {
		return nil, problem.Invalidf(`want either expires_at or ttl; "expires_at":"" means never`)
	}

	expiresAt, err := strictjson.ParseTime("expires_at", timeText)
	if err != nil {
		return nil, err
	}
	ttl, err := strictjson.ParseTTL(ttlText)
	if err != nil {
		return nil, err
	}

	op.ExpiresAt = strictjson.Value(expiresAt)
	op.Ttl = ttl.Milliseconds()
	return body, nil
}

// parseTake parses the id of a take.
func parseTake(text string) (uint64, error) {
	id, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, problem.TakeNotFound.Errorf("the id of a take is a number")
	}
	return id, nil
}
