// Package respond writes responses and their common headers. Its only state is a pool of buffers.
package respond

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// Shared header values. Never modify them.
var (
	TypeJSON    = []string{"application/json"}
	TypeNDJSON  = []string{"application/x-ndjson"}
	TypeProblem = []string{"application/problem+json"}
	TypeHTML    = []string{"text/html; charset=utf-8"}
	TypeCSV     = []string{"text/csv; charset=utf-8"}
	TypeText    = []string{"text/plain; charset=utf-8"}
	NoStore     = []string{"no-store"}
	RetryAfter  = []string{"1"}
	replayTrue  = []string{"true"}
	bearer      = []string{"Bearer"}
	NoSniff     = []string{"nosniff"}
	noReferrer  = []string{"no-referrer"}
)

// smallBody is the size up to which net/http buffers a response and sets Content-Length itself.
const smallBody = 2048

// Bytes writes a complete response. It does not keep body.
func Bytes(c echo.Context, status int, contentType []string, body []byte) error {
	w := c.Response()
	header := w.Header()
	header["Content-Type"] = contentType
	if len(body) > smallBody {
		header["Content-Length"] = []string{strconv.Itoa(len(body))}
	}
	w.WriteHeader(status)
	_, err := w.Write(body)
	return err
}

// JSON writes a complete response with v as its body.
func JSON(c echo.Context, status int, v any) error {
	buf := GetBuffer()
	defer PutBuffer(buf)
	if err := strictjson.Encode(buf, v); err != nil {
		return err
	}
	return Bytes(c, status, TypeJSON, buf.Bytes())
}

// List converts the items of a list. The result is never nil, because that would be encoded as
// null.
func List[T, J any](items []T, convert func(T) J) []J {
	list := make([]J, len(items))
	for i, item := range items {
		list[i] = convert(item)
	}
	return list
}

// Member responds with 200 and an object that has one member.
func Member(c echo.Context, name string, value any) error {
	return JSON(c, http.StatusOK, map[string]any{name: value})
}

// Attach marks the response as a file to download. name must need no escaping.
func Attach(c echo.Context, contentType []string, name string) {
	header := c.Response().Header()
	header["Content-Type"], header["Content-Disposition"] = contentType, []string{`attachment; filename="` + name + `"`}
}

// ETag returns a strong ETag for data.
func ETag(data []byte) string { return fmt.Sprintf("\"%x\"", sha256.Sum256(data)) }

// NotModified sets the ETag. If the client already has this version, it responds with 304 and
// returns true.
func NotModified(c echo.Context, etag string) bool {
	c.Response().Header()["Etag"] = []string{etag}
	if !strings.Contains(strings.Join(c.Request().Header["If-None-Match"], ","), etag) {
		return false
	}
	c.Response().WriteHeader(http.StatusNotModified)
	return true
}

// MarkMutation sets the headers with the result of a mutation, successful or refused.
func MarkMutation(header http.Header, index uint64, replayed bool) {
	if index > 0 {
		header["X-Kgs-Index"] = []string{strconv.FormatUint(index, 10)}
	}
	if replayed {
		header["Idempotent-Replay"] = replayTrue
	}
}

// MarkOutcome is MarkMutation for an outcome of the node. It returns the outcome's error.
func MarkOutcome(c echo.Context, outcome cluster.Outcome) error {
	MarkMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	return outcome.Err
}

// maxPooled is the largest buffer that returns to the pool, so that an occasional huge response
// does not stay in memory.
const maxPooled = 1 << 20

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// GetBuffer returns an empty buffer from a pool.
func GetBuffer() *bytes.Buffer { return buffers.Get().(*bytes.Buffer) }

// PutBuffer returns a buffer to the pool.
func PutBuffer(b *bytes.Buffer) {
	if b.Cap() <= maxPooled {
		b.Reset()
		buffers.Put(b)
	}
}

// Harden keeps browsers from guessing the content type and from sending a referrer. It is not
// for redirects: whether the target sees a referrer is up to the link's owner.
func Harden(header http.Header) {
	header["X-Content-Type-Options"], header["Referrer-Policy"] = NoSniff, noReferrer
}

// Deleted responds with the outcome of a deletion: 204, or its error.
func Deleted(c echo.Context, outcome cluster.Outcome) error {
	if err := MarkOutcome(c, outcome); err != nil {
		return err
	}
	return c.NoContent(http.StatusNoContent)
}

// KeepPrivate keeps a response out of shared caches, which would store it for the wrong domain.
// Many of them ignore Vary.
func KeepPrivate(c echo.Context) {
	header := c.Response().Header()
	c.Response().Before(func() {
		if rest, ok := strings.CutPrefix(header.Get("Cache-Control"), "public"); ok {
			header.Set("Cache-Control", "private"+rest)
		}
	})
}

// SetProblemHeaders sets the headers of a response with this problem, except for Content-Type.
func SetProblemHeaders(header http.Header, p *problem.Error) {
	switch {
	case p.Wait > 0:
		header["Retry-After"] = []string{strconv.Itoa(p.Wait)}
	case p.Kind.Status == http.StatusServiceUnavailable:
		header["Retry-After"] = RetryAfter
	}
	if p.Kind.Status == http.StatusUnauthorized {
		header["Www-Authenticate"] = bearer
	}
	header["Cache-Control"] = NoStore
	Harden(header)
	header.Del("Content-Length") // of the response that was intended
}

// Deadline limits how long the client may take to receive the response. It has no effect on a
// ResponseWriter that does not support deadlines.
type Deadline struct{ control *http.ResponseController }

// Within sets the deadline to d from now.
func (a Deadline) Within(d time.Duration) { _ = a.control.SetWriteDeadline(time.Now().Add(d)) }

// Clear removes the deadline while nothing is sent. HTTP/2 ends a stream at its deadline even
// if no write is pending.
func (a Deadline) Clear() { _ = a.control.SetWriteDeadline(time.Time{}) }

// DeadlineOf returns the deadline of the response.
func DeadlineOf(c echo.Context) Deadline {
	return Deadline{http.NewResponseController(c.Response())}
}
