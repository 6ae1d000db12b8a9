package redirect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/labstack/echo/v4"
	"rsc.io/qr"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
)

const (
	minQR, maxQR, defaultQR = 64, 2048, 512 // pixels per side
	qrMargin                = 4             // modules, as required by ISO/IEC 18004
)

// qrDrawings is part of the ETag. Increase it whenever the image for the same link changes.
const qrDrawings = 2

// QRCode is GET /{key}/qr: the short URL as a QR code. The image never changes while the link exists, so it may be
// cached as long as a permanent redirect. A link that is paused or not active yet has a QR code too, because flyers are
// printed in advance.
func (h *Handler) QRCode(ctx context.Context, c echo.Context) error {
	return h.drawQR(ctx, c, c.Request().URL.Query())
}

// ShlinkQRCode is GET /{key}/qr-code, where Shlink had QR codes before version 5. Invalid
// options are ignored.
func (h *Handler) ShlinkQRCode(ctx context.Context, c echo.Context) error {
	size, err := strconv.Atoi(c.QueryParam("size"))
	if err != nil {
		size = 300 // Shlink's default
	}
	query := url.Values{"size": {strconv.Itoa(min(max(size, minQR), maxQR))}}
	if strings.EqualFold(c.QueryParam("format"), "svg") {
		query.Set("format", "svg")
	}
	return h.drawQR(ctx, c, query)
}

func (h *Handler) drawQR(ctx context.Context, c echo.Context, query url.Values) error {
	key := request.PathParam(c, "key")
	if !paths.IsKey(key) {
		return problem.LinkNotFound.Errorf("%.80q", key)
	}

	r := c.Request()
	draw, contentType, size, err := qrQuery(query)
	if err != nil {
		return err
	}

	key, _, err = h.lookUp(ctx, c, key, false)
	if err != nil && !errors.Is(err, fsm.ErrLinkNotYet) && !errors.Is(err, fsm.ErrLinkPaused) {
		return err
	}

	// The slot comes after the lookup, which asks the leader about any link that is not active.
	leave, err := h.Gate.Enter(ctx, c, h.QRCodes)
	if err != nil {
		return err
	}
	defer leave()

	short := h.Site.ShortURL(r, key)
	etag := respond.ETag(fmt.Appendf(nil, "%d %s %d %s", qrDrawings, contentType[0], size, short))
	header := c.Response().Header()
	header["X-Content-Type-Options"] = respond.NoSniff
	header["Cache-Control"] = privateHour
	if h.Site.FixesShortURLs() {
		header["Cache-Control"] = cachedHour
	}
	if respond.NotModified(c, etag) {
		return nil
	}

	code, err := qr.Encode(short, qr.M)
	if err != nil || code.Size+2*qrMargin > size {
		header.Del("Etag")
		return problem.Invalidf("the short URL has %d bytes, too many for a QR code of this size", len(short))
	}

	var buf bytes.Buffer
	if err := draw(&buf, code, size); err != nil {
		return err
	}

	header["Content-Security-Policy"] = []string{"default-src 'none'"} // browsers treat an SVG as a document
	return respond.Bytes(c, http.StatusOK, contentType, buf.Bytes())
}

type qrDraw func(buf *bytes.Buffer, code *qr.Code, size int) error

func qrQuery(query url.Values) (draw qrDraw, contentType []string, size int, err error) {
	switch format := query.Get("format"); {
	case format == "png" || !query.Has("format"):
		draw, contentType = drawPNG, []string{"image/png"}
	case format == "svg":
		draw, contentType = drawSVG, []string{"image/svg+xml"}
	default:
		return nil, nil, 0, problem.Field("format").Invalidf("want png or svg")
	}

	size = defaultQR
	if query.Has("size") {
		size, err = strconv.Atoi(query.Get("size"))
		if err != nil || size < minQR || size > maxQR {
			return nil, nil, 0, problem.Field("size").Invalidf("want %d to %d pixels", minQR, maxQR)
		}
	}
	return draw, contentType, size, nil
}

// drawSVG draws all black modules as one path, with one rectangle per horizontal run.
func drawSVG(buf *bytes.Buffer, code *qr.Code, size int) error {
	side := code.Size + 2*qrMargin
	fmt.Fprintf(buf, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" shape-rendering="crispEdges">`+
		`<rect width="%[3]d" height="%[3]d" fill="#fff"/><path d="`, size, size, side, side)
	for y := range code.Size {
		for x := 0; x < code.Size; x++ {
			from := x
			for code.Black(x, y) {
				x++
			}
			if x > from {
				fmt.Fprintf(buf, "M%d %dh%dv1h-%dz", from+qrMargin, y+qrMargin, x-from, x-from)
			}
		}
	}

	buf.WriteString("\"/></svg>\n")
	return nil
}
