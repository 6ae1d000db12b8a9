package httpapi

import (
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

const (
	defaultPage = 100
	maxPage     = 1000
	maxFilter   = 256 // bytes of the q parameter
)

// readParams parses the query. It refuses unknown parameters and invalid escapes, because ignoring them would
// change the meaning of the request.
func readParams(r *http.Request, names ...string) (url.Values, error) {
	if !isMutation(r) {
		names = append(names, "consistency")
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, invalidf("invalid query: %v", err)
	}
	known := "this route has none"
	if len(names) > 0 {
		known = "want " + strings.Join(names, ", ")
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if !slices.Contains(names, name) {
			return nil, invalidf("unknown parameter %.80q: %s", name, known).of(strings.TrimSuffix(name, "[]"))
		}
	}
	return query, nil
}

// queryNames are the parameters of the routes under /v1. All GET routes also accept consistency.
var queryNames = map[string][]string{
	"GET /v1/keys/:key":              {"keyspace"},
	"GET /v1/links":                  {"limit", "cursor", "order", "tag", "q", "search", "owner", "created_since", "created_before", "state", "include"},
	"DELETE /v1/links/:key":          {"if_version"},
	"GET /v1/links/:key/visits":      visitParams,
	"GET /v1/visits":                 append([]string{"tag"}, visitParams...),
	"GET /v1/visits/unknown":         visitParams,
	"GET /v1/tags":                   {"limit", "cursor", "q"},
	"GET /v1/watch":                  {"after"},
	"GET /v1/keyspaces/:name/unused": {"limit", "cursor"},
	"GET /v1/keyspaces/:name/used":   {"limit", "cursor"},
	"DELETE /v1/cluster/nodes/:id":   {"force"},
	"PUT /v1/cluster/snapshot":       {"floor"},
	"GET /v1/cluster/restores":       {"consistency"},
	"GET /v1/cluster/restores/:id":   {"consistency"},
}

// params returns the parameters of a route under /v1.
func (r route) params() []string {
	names := slices.Clip(queryNames[r.method+" "+r.path])
	if r.reach() >= oneDomain {
		names = append(names, "domain")
	}
	return names
}

// checkQuery refuses parameters that a route under /v1 would otherwise ignore. Bodies are decoded just as
// strictly.
func (r route) checkQuery(request *http.Request) error {
	if request.URL.RawQuery == "" || !strings.HasPrefix(r.path, "/v1/") {
		return nil
	}
	query, err := readParams(request, r.params()...)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if len(query[name]) > 1 && name != "floor" && name != "tag" {
			return invalidf("parameter %s is given twice", name)
		}
	}
	_, err = readLevel(request) // also for routes that always return this node's view
	return err
}

// readLevel parses the consistency parameter of a GET.
func readLevel(r *http.Request) (cluster.Level, error) {
	if r.URL.RawQuery == "" {
		return cluster.Linearizable, nil
	}
	query := r.URL.Query()
	if !query.Has("consistency") {
		return cluster.Linearizable, nil
	}
	switch level := query.Get("consistency"); level {
	case "linearizable":
		return cluster.Linearizable, nil
	case "local":
		return cluster.Local, nil
	default:
		return 0, invalidf("consistency %.100q: want linearizable or local", level)
	}
}

// pageLimit parses the limit parameter of a list.
func pageLimit(query url.Values) (int, error) {
	if !query.Has("limit") {
		return defaultPage, nil
	}
	limit, err := strconv.Atoi(query.Get("limit"))
	if err != nil || limit < 1 || limit > maxPage {
		return 0, invalidf("limit %.100q: want 1 to %d", query.Get("limit"), maxPage)
	}
	return limit, nil
}

// Cursors are opaque to clients: the start of the next page in base64url.

func newCursor(next string) *string {
	if next == "" {
		return nil
	}
	cursor := base64.RawURLEncoding.EncodeToString([]byte(next))
	return &cursor
}

func readCursor(query url.Values) (string, error) { return decodeCursor(query.Get("cursor")) }

func decodeCursor(cursor string) (string, error) {
	next, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil || !fitsKey(next) {
		return "", errCursor
	}
	return string(next), nil
}

// fitsKey reports whether a part of a cursor is short enough for the ID of a link.
func fitsKey(id []byte) bool {
	domain, key := fsm.SplitID(string(id))
	return len(domain) <= fsm.MaxDomainName && len(key) <= maxKey
}

var errCursor = invalidf("cursor: want the unchanged next_cursor of the previous page")

// pathParam returns an unescaped parameter of the path.
func pathParam(c echo.Context, name string) string {
	value := c.Param(name)
	if c.Request().URL.RawPath == "" { // echo matched the unescaped path
		return value
	}
	if unescaped, err := url.PathUnescape(value); err == nil {
		return unescaped
	}
	return value
}
