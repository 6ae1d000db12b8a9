package codes

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/csv"
	"net/http"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// openList returns a reader for the key space in the path, and the page that the query selects.
func (h *Handler) openList(ctx context.Context, c echo.Context) (codes fsm.CodeReader, q fsm.CodeQuery, err error) {
	query := c.QueryParams()
	if q.Limit, err = request.PageLimit(query); err != nil {
		return codes, q, err
	}
	from, err := base64.RawURLEncoding.DecodeString(query.Get("cursor"))
	if err != nil {
		return codes, q, request.ErrCursor
	}
	q.Label, q.From = query.Get("label"), string(from)
	codes, err = h.node.Codes(ctx, request.Level(c), request.PathParam(c, "name"))
	return codes, q, err
}

// respondPage sends a page, with its items in the JSON field name.
func respondPage[T, J any](c echo.Context, name string, items []T, next string, asJSON func(T) J) error {
	return respond.JSON(c, http.StatusOK, map[string]any{name: respond.List(items, asJSON), "next_cursor": request.NewCursor(next)})
}

type takeJSON struct {
	ID        uint64            `json:"id,string"`
	Label     string            `json:"label,omitempty"`
	Owner     string            `json:"owner,omitempty"`
	Uses      uint64            `json:"uses"`
	CreatedAt string            `json:"created_at"`
	ExpiresAt string            `json:"expires_at,omitempty"`
	RevokedAt string            `json:"revoked_at,omitempty"`
	Codes     client.CodeCounts `json:"codes"`
}

// Takes is GET /v1/keyspaces/{name}/takes.
func (h *Handler) Takes(ctx context.Context, c echo.Context) error {
	codes, q, err := h.openList(ctx, c)
	if err != nil {
		return err
	}
	takes, next, err := codes.Takes(q)
	if err != nil {
		return err
	}
	return respondPage(c, "takes", takes, next, func(t *pb.Take) takeJSON {
		return takeJSON{t.Id, t.Label, t.Owner, t.Uses, strictjson.FormatTime(t.CreatedAt),
			strictjson.OptionalTime(t.ExpiresAt), strictjson.OptionalTime(t.RevokedAt), keys.CountsJSON(t.Counts)}
	})
}

// Labels is GET /v1/keyspaces/{name}/labels.
func (h *Handler) Labels(ctx context.Context, c echo.Context) error {
	codes, q, err := h.openList(ctx, c)
	if err != nil {
		return err
	}
	labels, next, err := codes.Labels(q)
	if err != nil {
		return err
	}
	return respondPage(c, "labels", labels, next, func(l fsm.CodeLabel) client.Label {
		return client.Label{Label: l.Name, Codes: keys.CountsJSON(l.Counts)}
	})
}

func newRedemptionJSON(r fsm.Redemption) redemptionJSON {
	return redemptionJSON{r.Code, r.Reference, strictjson.FormatTime(r.Time), r.Take, r.Label, r.UsesLeft, strictjson.OptionalTime(r.UndoneAt)}
}

// Redemptions is GET /v1/keyspaces/{name}/redemptions.
func (h *Handler) Redemptions(ctx context.Context, c echo.Context) error {
	format := c.QueryParam("format")
	switch {
	case format != "" && format != "json" && format != "csv":
		return problem.Invalidf("format %.40q: want json or csv", format).About("format")
	case format == "csv" && c.QueryParam("limit") != "":
		return problem.Invalidf("limit: a CSV file has all redemptions").About("limit")
	}

	codes, q, err := h.openList(ctx, c)
	if err != nil {
		return err
	}
	if format == "csv" {
		return h.sendCSV(c, q)
	}

	list, next, err := codes.Redemptions(q)
	if err != nil {
		return err
	}
	return respondPage(c, "redemptions", list, next, newRedemptionJSON)
}

// maxStall is how long a client may take to read one page of a CSV file.
const maxStall = 30 * time.Second

// sendCSV sends all redemptions, page by page. It may take longer than the request's deadline.
func (h *Handler) sendCSV(c echo.Context, q fsm.CodeQuery) error {
	name, w, deadline := request.PathParam(c, "name"), c.Response(), respond.DeadlineOf(c)
	var buf bytes.Buffer
	file := csv.NewWriter(&buf) // writes to a buffer cannot fail
	_ = file.Write([]string{"time", "code", "reference", "label", "take", "uses_left", "undone_at"})
	for q.Limit = request.MaxPage; ; buf.Reset() {
		var list []fsm.Redemption
		codes, err := h.node.Codes(c.Request().Context(), cluster.Local, name) // the key space may have grown
		if err == nil {
			list, q.From, err = codes.Redemptions(q)
		}
		if err != nil && w.Committed {
			panic(http.ErrAbortHandler) // a partial file must not look complete
		}
		if err != nil {
			return err
		}

		for _, item := range list {
			r := newRedemptionJSON(item)
			_ = file.Write([]string{r.Time, textfile.Inert(r.Code), textfile.Inert(r.Reference), textfile.Inert(r.Label),
				strconv.FormatUint(r.Take, 10), strconv.FormatUint(r.UsesLeft, 10), r.UndoneAt})
		}

		if !w.Committed {
			respond.Attach(c, respond.TypeCSV, name+"-redemptions.csv")
		}

		file.Flush()
		deadline.Within(maxStall)
		if _, err := w.Write(buf.Bytes()); err != nil || q.From == "" || c.Request().Method == http.MethodHead {
			return err
		}
	}
}
