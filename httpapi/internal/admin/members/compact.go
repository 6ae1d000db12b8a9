package members

import (
	"context"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// Compact is POST /v1/cluster/compact.
func (h *Handler) Compact(ctx context.Context, c echo.Context) error {
	var index uint64
	body, err := request.DecodeOptional(c, strictjson.Number("index", &index))
	if err != nil {
		return err
	}
	if _, err := access.Idempotency(c, body); err != nil {
		return err
	}

	progress, err := h.node.Compact(ctx, index)
	if err != nil {
		return err
	}

	answer := client.Compaction{Index: progress.Index, Done: progress.Done, Nodes: []client.CompactingNode{}}
	for _, m := range progress.Members {
		answer.Nodes = append(answer.Nodes, client.CompactingNode{
			ID:         m.ID,
			State:      string(m.State),
			Percent:    m.Percent,
			FreedBytes: m.Freed,
			Reason:     m.Reason,
		})
	}
	return respond.JSON(c, http.StatusOK, answer)
}
