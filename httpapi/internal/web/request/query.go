package request

import (
	"net/http"
	"net/url"
	"strconv"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// Limits of lists.
const (
	defaultPage = 100
	MaxPage     = 1000 // items
	MaxFilter   = 256  // bytes of a search
)

// Level returns the consistency parameter of a request under /v1, where the router has checked it.
func Level(c echo.Context) cluster.Level {
	level, _ := ParseLevel(c.Request())
	return level
}

// ParseLevel parses the consistency parameter of a GET.
func ParseLevel(r *http.Request) (cluster.Level, error) {
	if r.URL.RawQuery == "" {
		return cluster.Linearizable, nil
	}
	query := r.URL.Query()
	switch level := query.Get("consistency"); {
	case level == "linearizable" || !query.Has("consistency"):
		return cluster.Linearizable, nil
	case level == "local":
		return cluster.Local, nil
	default:
		return 0, problem.Field("consistency").Value("%.100q", level).Invalidf("want linearizable or local")
	}
}

// PageLimit parses the limit parameter of a list.
func PageLimit(query url.Values) (int, error) { return PageLimitUpTo(query, MaxPage) }

// PageLimitUpTo is PageLimit for a list with another maximum than MaxPage.
func PageLimitUpTo(query url.Values, most int) (int, error) {
	if !query.Has("limit") {
		return defaultPage, nil
	}
	limit, err := strconv.Atoi(query.Get("limit"))
	if err != nil || limit < 1 || limit > most {
		return 0, problem.Field("limit").Value("%.100q", query.Get("limit")).Invalidf("want 1 to %d", most)
	}
	return limit, nil
}

// PathParam returns an unescaped parameter of the path.
func PathParam(c echo.Context, name string) string {
	value := c.Param(name)
	if c.Request().URL.RawPath == "" { // echo matched the unescaped path
		return value
	}
	if unescaped, err := url.PathUnescape(value); err == nil {
		return unescaped
	}
	return value
}

// Query parses the query. Unlike URL.Query, it refuses invalid escapes: without the garbled
// parameter, the request would mean something else.
func Query(r *http.Request) (url.Values, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, problem.Invalidf("invalid query: %v", err)
	}
	return query, nil
}
