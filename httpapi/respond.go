package httpapi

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
)

// Shared header values. Never modify them.
var (
	typeJSON    = []string{"application/json"}
	typeNDJSON  = []string{"application/x-ndjson"}
	typeProblem = []string{"application/problem+json"}
	typeHTML    = []string{"text/html; charset=utf-8"}
	typeText    = []string{"text/plain; charset=utf-8"}
	noStore     = []string{"no-store"}
	retryAfter  = []string{"1"}
	replayTrue  = []string{"true"}
	bearer      = []string{"Bearer"}
	noSniff     = []string{"nosniff"}
	noReferrer  = []string{"no-referrer"} // not for redirects: whether the target sees a referrer is up to the link's owner
)

// smallBody is the size up to which net/http buffers a response and sets Content-Length itself.
const smallBody = 2048

// writeDeadline limits how long the client may take to receive the response. Some ResponseWriters do not support
// this.
type writeDeadline struct{ control *http.ResponseController }

func (a writeDeadline) within(d time.Duration) { _ = a.control.SetWriteDeadline(time.Now().Add(d)) }

// clear removes the deadline while nothing is sent. HTTP/2 ends a stream at its deadline even if no write
// is pending.
func (a writeDeadline) clear() { _ = a.control.SetWriteDeadline(time.Time{}) }

// respond writes a complete response. It does not keep body.
func respond(c echo.Context, status int, contentType []string, body []byte) error {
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

func respondJSON(c echo.Context, status int, v any) error {
	buf := getBuffer()
	defer putBuffer(buf)
	if err := encodeTo(buf, v); err != nil {
		return err
	}
	return respond(c, status, typeJSON, buf.Bytes())
}

func newETag(data []byte) string { return fmt.Sprintf("\"%x\"", sha256.Sum256(data)) }

// notModified sets the ETag. If the client already has this version, it responds with 304 and returns true.
func notModified(c echo.Context, etag string) bool {
	c.Response().Header()["Etag"] = []string{etag}
	if !strings.Contains(strings.Join(c.Request().Header["If-None-Match"], ","), etag) {
		return false
	}
	c.Response().WriteHeader(http.StatusNotModified)
	return true
}

// markMutation sets the headers with the result of a mutation, successful or refused.
func markMutation(header http.Header, index uint64, replayed bool) {
	if index > 0 {
		header["X-Kgs-Index"] = []string{strconv.FormatUint(index, 10)}
	}
	if replayed {
		header["Idempotent-Replay"] = replayTrue
	}
}

// maxPooled is the largest buffer that returns to the pool, so that an occasional huge response does not stay
// in memory.
const maxPooled = 1 << 20

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func getBuffer() *bytes.Buffer { return buffers.Get().(*bytes.Buffer) }

func putBuffer(b *bytes.Buffer) {
	if b.Cap() <= maxPooled {
		b.Reset()
		buffers.Put(b)
	}
}

// lastTime is the last time that RFC 3339 can express in UTC, in Unix milliseconds.
var lastTime = time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() - 1

// timestamp formats a time of the state machine (Unix milliseconds) in RFC 3339. Times outside the years 1970
// to 9999 become the nearest valid time.
func timestamp(ms int64) string {
	ms = min(max(ms, 0), lastTime)
	text := time.UnixMilli(ms).UTC().AppendFormat(make([]byte, 0, 24), time.RFC3339) // package time has a fast path for it
	return string(append(text[:len(text)-1], '.', '0'+byte(ms/100%10), '0'+byte(ms/10%10), '0'+byte(ms%10), 'Z'))
}
