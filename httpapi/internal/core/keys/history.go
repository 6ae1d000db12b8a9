package keys

import (
	"context"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// History is GET /v1/keyspaces/{name}/history: the use that the forecast is based on.
func (h *Handler) History(ctx context.Context, c echo.Context) error {
	stats, err := h.Node.Keyspace(ctx, request.Level(c), request.PathParam(c, "name"))
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, historyJSON{Periods: respond.List(stats.History, newPeriodJSON)})
}

type historyJSON struct {
	Periods []periodJSON `json:"periods"`
}

type periodJSON struct {
	Start string `json:"start"`
	Keys  uint64 `json:"keys"`
}

func newPeriodJSON(period fsm.KeyPeriod) periodJSON {
	return periodJSON{Start: strictjson.FormatTime(period.Start), Keys: period.Keys}
}
