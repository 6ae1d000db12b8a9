package keys

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

func newKeyspaceJSON(k cluster.KeyspaceStats) client.Keyspace {
	j := client.Keyspace{
		Name:           k.Name,
		Alphabet:       k.Alphabet,
		Length:         k.Length,
		Prefix:         k.Prefix,
		Check:          k.Check,
		AnyCase:        k.CaseInsensitive,
		Blocked:        k.Blocked,
		Size:           k.Size,
		Generated:      k.Generated,
		Unused:         k.Unused,
		Used:           k.Used,
		Returned:       k.Returned,
		Buffered:       k.Buffered,
		Lost:           k.Lost,
		Rate:           k.Rate,
		Grows:          k.Grows,
		GrowthBlocked:  k.GrowthBlocked,
		RequireReceipt: k.RequireReceipt,
		Restricted:     k.Restricted,
		Standalone:     k.Standalone,
	}

	j.Issued, j.IssuedUncertain, j.Left = k.Issued, k.IssuedUncertain, k.Left
	j.Burned = k.Burned
	j.Excluded = k.Excluded
	j.BlockedKeys = k.BlockedKeys
	j.Aliases = k.Aliases
	if k.Codes != nil {
		j.Redeemable, j.Codes, j.RedemptionsLost = true, new(CountsJSON(k.Codes.Counts)), k.Codes.RedemptionsLost
	}

	if len(k.Lengths) > 1 {
		for _, l := range k.Lengths {
			j.Lengths = append(j.Lengths, client.Length(l))
		}
	}

	if k.Exhausted > 0 {
		j.ExhaustedInSeconds = new(k.Exhausted.Truncate(time.Microsecond).Seconds())
	}
	return j
}

// ListSpaces is GET /v1/keyspaces.
func (h *Handler) ListSpaces(ctx context.Context, c echo.Context) error {
	spaces, err := h.Node.Keyspaces(ctx, request.Level(c))
	if err != nil {
		return err
	}
	if limit := access.Bearer(c).Keyspace; limit != "" {
		spaces = slices.DeleteFunc(spaces, func(k cluster.KeyspaceStats) bool { return k.Name != limit })
	}
	return respond.JSON(c, http.StatusOK, NewSpacesJSON(spaces))
}

// SpacesJSON is the list of key spaces in a response.
type SpacesJSON struct {
	Keyspaces []client.Keyspace `json:"keyspaces"`
}

// NewSpacesJSON returns the response of GET /v1/keyspaces.
func NewSpacesJSON(spaces []cluster.KeyspaceStats) SpacesJSON {
	return SpacesJSON{respond.List(spaces, newKeyspaceJSON)}
}

// GetSpace is GET /v1/keyspaces/{name}.
func (h *Handler) GetSpace(ctx context.Context, c echo.Context) error {
	stats, err := h.Node.Keyspace(ctx, request.Level(c), request.PathParam(c, "name"))
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, newKeyspaceJSON(stats))
}

func respondKeyspace(c echo.Context, created cluster.CreatedKeyspace, note string, err error) error {
	respond.MarkMutation(c.Response().Header(), created.Index, created.Replayed)
	if err != nil {
		return err
	}
	status := http.StatusOK
	if created.New {
		status = http.StatusCreated
	}
	answer := newKeyspaceJSON(created.Stats)
	answer.Note = note
	return respond.JSON(c, status, answer)
}

// UpdateSpace is PATCH /v1/keyspaces/{name}.
func (h *Handler) UpdateSpace(ctx context.Context, c echo.Context) error {
	change := cluster.KeyspaceChange{Name: request.PathParam(c, "name")}
	body, err := request.Decode(c, strictjson.NullIsWrong,
		strictjson.Bool("grow", &change.Grow),
		strictjson.Bool("require_receipt", &change.RequireReceipt),
		strictjson.Bool("restricted", &change.Restricted),
		strictjson.Number("floor", &change.Floor),
		strictjson.Bool("accept_lost_redemptions", &change.AcceptLostRedemptions))
	if err != nil {
		return err
	}
	if err := CheckSpaceName(change.Name); err != nil {
		return err
	}
	if change.Name == fsm.DefaultKeyspace && strictjson.Value(change.Restricted) {
		return problem.Invalidf("restricted: links need the key space default; create another one to restrict").About("restricted")
	}

	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}

	changed, err := h.Node.ChangeKeyspace(ctx, change, idem)
	return respondKeyspace(c, changed, "", err)
}

// rowJSON is a row of unused_keys or used_keys: a range of positions, not the keys at these
// positions.
type rowJSON struct {
	Length  int        `json:"length,omitempty"` // the length of the keys
	From    uint64     `json:"from_position"`
	To      uint64     `json:"to_position"` // exclusive
	Count   uint64     `json:"count"`
	Purpose string     `json:"purpose,omitempty"`
	Lease   *leaseJSON `json:"lease,omitempty"`
}

type rowPage struct {
	Keyspace string    `json:"keyspace"`
	Rows     []rowJSON `json:"rows"`
	Next     *string   `json:"next_cursor"`
}

// UnusedRows is GET /v1/keyspaces/{name}/unused.
func (h *Handler) UnusedRows(ctx context.Context, c echo.Context) error {
	return h.keyRows(ctx, c, false)
}

// UsedRows is GET /v1/keyspaces/{name}/used.
func (h *Handler) UsedRows(ctx context.Context, c echo.Context) error {
	return h.keyRows(ctx, c, true)
}

func (h *Handler) keyRows(ctx context.Context, c echo.Context, used bool) error {
	query := c.Request().URL.Query()
	limit, err := request.PageLimit(query)
	if err != nil {
		return err
	}

	cursor, err := request.DecodeCursor(query.Get("cursor"))
	if err != nil {
		return err
	}

	var from cluster.KeyPlace
	if cursor != "" {
		length, position, found := strings.Cut(cursor, ".")
		if !found { // a position of the first length
			length, position = "0", cursor
		}
		from.Length, err = strconv.Atoi(length)
		if err == nil {
			from.Position, err = strconv.ParseUint(position, 10, 64)
		}
		if err != nil {
			return request.ErrCursor
		}
	}

	name := request.PathParam(c, "name")
	rows, err := h.Node.KeyRows(ctx, request.Level(c), used, name, from, limit+1) // one more shows whether there is a next page
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, newRowPage(name, rows, limit))
}

func newRowPage(name string, rows []cluster.KeyRow, limit int) rowPage {
	page := rowPage{Keyspace: name, Rows: []rowJSON{}}
	if len(rows) > limit {
		page.Next = request.NewCursor(fmt.Sprintf("%d.%d", rows[limit].Length, rows[limit].From))
		rows = rows[:limit]
	}

	for _, row := range rows {
		j := rowJSON{Length: row.Length, From: row.From, To: row.To, Count: row.Len()}
		if row.Used != nil {
			j.Purpose, j.Lease = purpose(row.Used), newLeaseJSON(row.Used)
		}
		page.Rows = append(page.Rows, j)
	}
	return page
}
