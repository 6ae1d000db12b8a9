package router

import (
	"cmp"
	"net/http"
	"regexp"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// guide tells a client that has guessed a path what would work. It only adds to the detail of a
// problem, which the page for a visitor does not show.
type guide struct {
	prefix string             // the path of the base URL
	routes map[string][]Route // those below /v1, by their next segment
}

func newGuide(prefix string, routes []Route) guide {
	g := guide{prefix: prefix, routes: map[string][]Route{}}
	for _, r := range routes {
		if rest, found := strings.CutPrefix(r.Path, "/v1/"); found {
			first, _, _ := strings.Cut(rest, "/")
			g.routes[first] = append(g.routes[first], r)
		}
	}
	return g
}

// guessedRoot matches what people put in place of /v1, and /v1 itself.
var guessedRoot = regexp.MustCompile(`(?i)^/(api/v\d+|api|v\d+)(/|$)`)

// notFound returns the problem for a path that has no route.
func (g guide) notFound(c echo.Context) error {
	r := c.Request()
	p := problem.From(request.NotFound(c))

	root := guessedRoot.FindString(r.URL.Path)
	if root == "" {
		return g.withRoute(p, r)
	}

	p.Detail += g.suggest(r.Method, strings.TrimPrefix(r.URL.Path, root))
	p.Detail += "; " + g.prefix + "/docs lists all routes"
	return p
}

// withRoute adds to p the route that r would have reached with /v1, if there is one.
func (g guide) withRoute(p *problem.Error, r *http.Request) *problem.Error {
	guided := *p // p may be shared
	guided.Detail += g.suggest(r.Method, r.URL.Path)
	return &guided
}

// suggest returns advice that names the routes for a path below /v1, or "" if there are none. It
// prefers a route with the given method.
func (g guide) suggest(method, path string) string {
	path = strings.Trim(path, "/")
	first, _, _ := strings.Cut(path, "/")

	var same string
	var all []string
	for _, r := range g.routes[first] {
		shown, matches := match(r.Path, "/v1/"+path)
		if !matches {
			continue
		}

		name := r.Method + " " + g.prefix + shown
		all = append(all, name)
		if r.Method == method {
			same = cmp.Or(same, name)
		}
	}

	if len(all) == 0 {
		return ""
	}
	return "; for the API, use " + cmp.Or(same, strings.Join(all, " or "))
}

// match reports whether a path fits the pattern of a route. shown is that pattern as the
// documentation writes it, such as /v1/links/{key}.
func match(pattern, path string) (shown string, matches bool) {
	if strings.Count(pattern, "/") != strings.Count(path, "/") {
		return "", false
	}

	segments := strings.Split(pattern, "/")
	for i, given := range strings.Split(path, "/") {
		if name, isParameter := strings.CutPrefix(segments[i], ":"); isParameter {
			segments[i] = "{" + name + "}"
		} else if segments[i] != given {
			return "", false
		}
	}
	return strings.Join(segments, "/"), true
}
