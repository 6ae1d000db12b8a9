package codes

import (
	"bytes"
	"context"
	"net/http"
	"strconv"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/admission"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// wantsCSV validates the format that a query asks for, and reports whether it is CSV.
func wantsCSV(c echo.Context) (bool, error) {
	format := c.QueryParam("format")
	if format == "" || format == "json" {
		return false, nil
	}

	if format != "csv" {
		return false, problem.Field("format").Value("%.40q", format).Invalidf("want json or csv")
	}
	if c.QueryParam("limit") != "" {
		return false, problem.Field("limit").Invalidf("a CSV file has all redemptions")
	}
	return true, nil
}

// sendCSV sends all redemptions, page by page. A large file may take longer than the request's
// deadline, so that deadline does not apply. Instead, each page has its own limits.
func (h *Handler) sendCSV(c echo.Context, query fsm.CodeQuery) error {
	space := request.PathParam(c, "name")
	response := c.Response()
	query.Limit = request.MaxPage

	// Each page is collected in a buffer, where writes cannot fail.
	var page bytes.Buffer
	page.Write(textfile.CSVLine(',', csvHeader...))

	for {
		redemptions, next, err := h.readRedemptions(c.Request().Context(), space, query)
		if err != nil && response.Committed {
			// Committed means that the status 200 has been sent, with the first page. Break the
			// connection, because a partial file must not look complete.
			panic(http.ErrAbortHandler)
		}
		if err != nil {
			return err
		}

		for _, redemption := range redemptions {
			page.Write(textfile.CSVLine(',', csvRow(redemption)...))
		}

		if !response.Committed {
			respond.Attach(c, respond.TypeCSV, space+"-redemptions.csv")
		}
		more := next != "" && c.Request().Method != http.MethodHead
		if err := admission.SendPage(c, page.Bytes(), more); err != nil {
			panic(http.ErrAbortHandler)
		}

		if !more {
			return nil
		}
		query.From = next
		page.Reset()
	}
}

// readRedemptions reads one page of redemptions for a CSV file. It reads this node's own state without asking
// the leader, because the handler already waited for fresh enough state at the start of the request.
//
// Each page gets a new reader. During a long download, the key space may begin to issue longer voucher codes,
// and a reader that was opened earlier would not know them.
func (h *Handler) readRedemptions(
	ctx context.Context, space string, query fsm.CodeQuery,
) (page []fsm.Redemption, next string, err error) {
	reader, err := h.node.Codes(ctx, cluster.Local, space)
	if err != nil {
		return nil, "", err
	}
	return reader.Redemptions(query)
}

var csvHeader = []string{"time", "code", "reference", "label", "take", "uses_left", "undone_at"}

// csvRow returns the cells of a redemption, in the order of csvHeader. Inert keeps a spreadsheet
// from running a cell as a formula.
func csvRow(r fsm.Redemption) []string {
	return []string{
		strictjson.FormatTime(r.Time),
		textfile.Inert(r.Code),
		textfile.Inert(r.Reference),
		textfile.Inert(r.Label),
		strconv.FormatUint(r.Take, 10),
		strconv.FormatUint(r.UsesLeft, 10),
		strictjson.OptionalTime(r.UndoneAt),
	}
}
