package keys

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
)

// keyTable selects one of the two tables of a key space.
type keyTable int

const (
	unusedKeys keyTable = iota
	usedKeys
)

// UnusedRows is GET /v1/keyspaces/{name}/unused.
func (h *Handler) UnusedRows(ctx context.Context, c echo.Context) error {
	return h.listRows(ctx, c, unusedKeys)
}

// UsedRows is GET /v1/keyspaces/{name}/used.
func (h *Handler) UsedRows(ctx context.Context, c echo.Context) error {
	return h.listRows(ctx, c, usedKeys)
}

// listRows sends the page of a table that the query selects.
func (h *Handler) listRows(ctx context.Context, c echo.Context, table keyTable) error {
	query := c.Request().URL.Query()
	limit, err := request.PageLimit(query)
	if err != nil {
		return err
	}
	from, err := parseRowCursor(query.Get("cursor"))
	if err != nil {
		return err
	}

	// One more row shows whether there is a next page.
	name := request.PathParam(c, "name")
	rows, err := h.Node.KeyRows(ctx, request.Level(c), table == usedKeys, name, from, limit+1)
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, newRowPage(name, rows, limit))
}

// newRowCursor returns the cursor of the page that starts with row. It encodes "length.position".
func newRowCursor(row cluster.KeyRow) *string {
	return request.NewCursor(fmt.Sprintf("%d.%d", row.Length, row.From))
}

// parseRowCursor returns where a page starts. Without a cursor, that is the start of the table. A
// cursor encodes "length.position", where length is the number of characters of the keys.
func parseRowCursor(encoded string) (cluster.KeyPlace, error) {
	cursor, err := request.DecodeCursor(encoded, request.IsText)
	if err != nil || cursor == "" {
		return cluster.KeyPlace{}, err
	}

	lengthText, positionText, _ := strings.Cut(cursor, ".")
	length, err := strconv.ParseUint(lengthText, 10, 8)
	if err != nil {
		return cluster.KeyPlace{}, request.ErrCursor
	}
	position, err := strconv.ParseUint(positionText, 10, 64)
	if err != nil {
		return cluster.KeyPlace{}, request.ErrCursor
	}
	return cluster.KeyPlace{Length: int(length), Position: position}, nil
}

// rowJSON is a row of unused_keys or used_keys. It shows a range of positions (the numbers that kgs encrypts
// to get keys), not the keys themselves.
type rowJSON struct {
	Length  int        `json:"length,omitempty"` // the length of the keys
	From    uint64     `json:"from_position"`
	To      uint64     `json:"to_position"` // exclusive
	Count   uint64     `json:"count"`
	Purpose string     `json:"purpose,omitempty"`
	Lease   *leaseJSON `json:"lease,omitempty"`
}

// rowPage is a page of one of the two key tables.
type rowPage struct {
	Keyspace string    `json:"keyspace"`
	Rows     []rowJSON `json:"rows"`
	Next     *string   `json:"next_cursor"`
}

// newRowPage returns up to limit rows. If there is a further row, the next page starts with it.
func newRowPage(name string, rows []cluster.KeyRow, limit int) rowPage {
	page := rowPage{Keyspace: name}
	if len(rows) > limit {
		page.Next = newRowCursor(rows[limit])
		rows = rows[:limit]
	}

	page.Rows = respond.List(rows, newRowJSON)
	return page
}

func newRowJSON(row cluster.KeyRow) rowJSON {
	answer := rowJSON{
		Length: row.Length,
		From:   row.From,
		To:     row.To,
		Count:  row.Len(),
	}
	if row.Used != nil {
		answer.Purpose = purposeName(row.Used)
		answer.Lease = newLeaseJSON(row.Used)
	}
	return answer
}
