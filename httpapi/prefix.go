package httpapi

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// pathOf returns the path of a base URL, such as "/go", or "".
func pathOf(baseURL string) string {
	u, err := url.Parse(baseURL)
	if err != nil {
		return ""
	}
	return strings.TrimRight(u.Path, "/")
}

// withoutPrefix removes the path of the base URL from a request, unless the proxy has already done so. It keeps
// "/go" alone, which may be the short link of the key "go"; see redirect.
func (s *Server) withoutPrefix(r *http.Request) *http.Request {
	if s.prefix == "" {
		return r
	}
	path, found := strings.CutPrefix(r.URL.Path, s.prefix)
	if !found || path != "" && path[0] != '/' || path == "" && isKey(s.prefix[1:]) || s.startsRoute(r.URL.Path) {
		return r
	}
	if path == "/unlock" && isKey(s.prefix[1:]) && mediaType(r.Header) == typeForm {
		return r // the password of the link "go" must not reach the target of the link "unlock"
	}
	below := withPath(r, cmp.Or(path, "/"))
	if raw, found := strings.CutPrefix(r.URL.RawPath, (&url.URL{Path: s.prefix}).EscapedPath()); found {
		below.URL.RawPath = raw
	}
	return below
}

// routesBelow returns the first two segments of the routes that start with prefix themselves, such as
// "/v1/links" for "/v1". Most prefixes have none.
func routesBelow(prefix string, routes []route) (starts []string) {
	for _, r := range routes {
		if rest, found := strings.CutPrefix(r.path, prefix+"/"); found && prefix != "" {
			if segment, _, _ := strings.Cut(rest, "/"); isKey(segment) {
				starts = append(starts, prefix+"/"+segment)
			}
		}
	}
	return slices.Compact(starts)
}

// startsRoute reports whether the prefix in path is the start of a route, so that it must stay.
func (s *Server) startsRoute(path string) bool {
	return slices.ContainsFunc(s.belowPrefix, func(start string) bool {
		rest, found := strings.CutPrefix(path, start)
		return found && (rest == "" || rest[0] == '/')
	})
}
