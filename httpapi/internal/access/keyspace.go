package access

import (
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/request"
)

// EnterKeyspace refuses a token that is limited to a key space on all routes but those of keys, codes and its own key
// space. Where the key space is not in the path, the handler must call Keyspace.
func EnterKeyspace(c echo.Context) (err error) {
	limit := Bearer(c).Keyspace
	if limit == "" {
		return nil
	}
	switch path := c.Path(); {
	case strings.HasPrefix(path, "/v1/keyspaces/:name"):
		_, err = Keyspace(c, request.PathParam(c, "name"))
	case strings.HasPrefix(path, "/v1/codes/"), path == "/v1/keys", path == "/v1/keys/:key", SuitsAnyKeyspace(path):
	default:
		err = problem.WrongKeyspace.Errorf("it can use only the keys of %s", limit)
	}
	return err
}

// SuitsAnyKeyspace reports whether the route with this path never refuses a token because of its key space.
func SuitsAnyKeyspace(path string) bool {
	return path == "/v1/keyspaces" || path == "/v1/keys/return" || path == "/v1/tokens/self" || path == "/v1/cluster"
}

// Keyspace returns the key space that a request means by a name, if its token may use it. "" means that of the token,
// and stays "" if the token has none.
func Keyspace(c echo.Context, name string) (string, error) {
	limit := Bearer(c).Keyspace
	switch {
	case name == "":
		return limit, nil
	case limit != "" && name != limit:
		return "", problem.WrongKeyspace.Errorf("it can use %s, not %.80q", limit, name)
	}
	return name, nil
}
