package router

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// withoutPrefix removes the base URL's path from the start of a request's path. For example, with the base URL
// https://example.com/go, "/go/abc" becomes "/abc". A proxy may have removed "/go" already, so a path without that
// prefix stays unchanged. So does the path "/go" itself, which may then be a visit of the short link with the key "go"
// (see package redirect).
func (rt *Router) withoutPrefix(r *http.Request) *http.Request {
	if rt.prefix == "" {
		return r
	}

	path, found := strings.CutPrefix(r.URL.Path, rt.prefix)
	if !found ||
		path != "" && path[0] != '/' ||
		path == "" && paths.IsKey(rt.prefix[1:]) ||
		rt.startsRoute(r.URL.Path) {
		return r
	}

	if path == "/unlock" && paths.IsKey(rt.prefix[1:]) && request.MediaType(r.Header) == request.FormType {
		return r // the password of the link "go" must not reach the target of the link "unlock"
	}

	below := paths.With(r, cmp.Or(path, "/"))
	if raw, found := strings.CutPrefix(r.URL.RawPath, (&url.URL{Path: rt.prefix}).EscapedPath()); found {
		below.URL.RawPath = raw
	}
	return below
}

// routesBelow returns the first two segments of the routes that start with prefix themselves,
// such as "/v1/links" for "/v1". Most prefixes have none.
func routesBelow(prefix string, routes []Route) (starts []string) {
	for _, r := range routes {
		if rest, found := strings.CutPrefix(r.Path, prefix+"/"); found && prefix != "" {
			if segment, _, _ := strings.Cut(rest, "/"); paths.IsKey(segment) {
				starts = append(starts, prefix+"/"+segment)
			}
		}
	}
	return slices.Compact(starts)
}

// startsRoute reports whether the prefix in path is the start of a route, so that it must stay.
func (rt *Router) startsRoute(path string) bool {
	return slices.ContainsFunc(rt.belowPrefix, func(start string) bool {
		rest, found := strings.CutPrefix(path, start)
		return found && (rest == "" || rest[0] == '/')
	})
}
