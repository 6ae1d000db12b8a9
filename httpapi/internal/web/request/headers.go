// Package request reads the parts of a request that all routes treat alike: the body, the timeout, the query, cursors
// and common headers. It limits the size of a body, and the time that a client may take to send the body. The package's
// only state is the deadline of each request.
//
// Its errors are already in the form that clients see (see package problem), so a handler can return them unchanged.
package request

import (
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// IsMutation reports whether the method of a request may change something.
func IsMutation(r *http.Request) bool {
	return r.Method != http.MethodGet && r.Method != http.MethodHead
}

// PrefersPage reports whether the client is a browser. Programs that accept anything get JSON.
func PrefersPage(header http.Header) bool {
	return strings.Contains(strings.Join(header["Accept"], ","), "text/html")
}

// Prefers reports whether the header Prefer names a preference (RFC 7240).
func Prefers(header http.Header, wanted string) bool {
	for preference := range strings.SplitSeq(strings.Join(header["Prefer"], ","), ",") {
		if name, _, _ := strings.Cut(preference, ";"); strings.EqualFold(strings.TrimSpace(name), wanted) {
			return true
		}
	}
	return false
}

const maxIdempotencyKey = 128 // characters

// IdempotencyKey returns the checked Idempotency-Key, or "" without one.
func IdempotencyKey(header http.Header) (string, error) {
	values := header["Idempotency-Key"]
	if len(values) == 0 {
		return "", nil
	}
	key := values[0]
	if len(values) > 1 {
		key = ""
	}
	return key, CheckIdempotencyKey(key)
}

// CheckIdempotencyKey refuses a key that is empty, too long or not printable ASCII.
func CheckIdempotencyKey(key string) error {
	if key == "" || len(key) > maxIdempotencyKey {
		return problem.InvalidIdempotencyKey.Errorf("want one Idempotency-Key of 1 to %d characters", maxIdempotencyKey)
	}
	for i := range len(key) {
		if key[i] < ' ' || key[i] > '~' {
			return problem.InvalidIdempotencyKey.Errorf("want printable ASCII characters only")
		}
	}
	return nil
}

// Problem is problem.From for the response to r. If a mutation times out and the node has not
// reported its outcome, the outcome is unknown. Redirects are not mutations.
func Problem(r *http.Request, err error) *problem.Error {
	p := problem.From(err)
	if IsMutation(r) && paths.IsAPI(r.URL.Path) && (p.Kind == problem.Timeout || p.Kind == problem.Canceled) {
		return &problem.Error{Kind: problem.OutcomeUnknown, Detail: p.Detail}
	}
	return p
}

// NotFound returns the problem for a path that does not exist.
func NotFound(c echo.Context) error {
	return problem.NotFound.Errorf("%.200q", c.Request().URL.Path)
}
