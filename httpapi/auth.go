package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// roleNames are the roles as clients write them, indexed by role.
var roleNames = []string{pb.Role_READ: "read", pb.Role_KEYS: "keys", pb.Role_WRITE: "write", pb.Role_ADMIN: "admin"}

func roleNamed(name string) (pb.Role, bool) {
	role := pb.Role(slices.Index(roleNames, name))
	return role, role > pb.Role_NO_ROLE
}

// bearerOf returns the owner of the request's token, or a zero Bearer if authentication is off.
func bearerOf(c echo.Context) fsm.Bearer {
	b, _ := c.Get(bearerKey).(fsm.Bearer)
	return b
}

// actor returns the owner whose links and keys the request may change, or "" for all owners.
func actor(c echo.Context) string {
	if b := bearerOf(c); b.Role != pb.Role_ADMIN {
		return b.Owner
	}
	return ""
}

const bearerKey = "bearer"

// authorize refuses a request whose token is invalid or has a role below least. valid reports whether the
// token is valid, whatever its role.
func (s *Server) authorize(ctx context.Context, c echo.Context, least pb.Role) (valid bool, err error) {
	token := requestToken(c.Request().Header)
	if token == "" {
		return false, errNoToken
	}
	var bearer fsm.Bearer
	if isMutation(c.Request()) {
		bearer, err = s.service.AuthenticateChange(ctx, token)
	} else {
		bearer, err = s.service.Authenticate(ctx, token)
	}
	switch {
	case err != nil:
		return false, err
	case bearer.Role == pb.Role_NO_ROLE:
		return false, errBadToken
	case bearer.Role < least:
		return true, refusef(kindForbidden, "the request needs the role %s; the role of this token is %s", roleNames[least], roleNames[bearer.Role])
	}
	c.Set(bearerKey, bearer)
	return true, nil
}

// needsToken reports whether the request needs a token. It stores the result for guarded.
func (s *Server) needsToken(ctx context.Context, c echo.Context) (needed bool, err error) {
	if needed = s.auth; !needed {
		needed, err = s.service.TokensRequired(ctx, isMutation(c.Request()))
	}
	if needed {
		c.Set(guardedKey, true)
	}
	return needed, err
}

const guardedKey = "guarded"

// mayRead reports whether the client of a public route could read this link with the API, too.
func (s *Server) mayRead(ctx context.Context, c echo.Context, id string) bool {
	needed, err := s.needsToken(ctx, c)
	if needed && err == nil {
		_, err = s.authorize(ctx, c, read)
	}
	return err == nil && fsm.InDomain(id, bearerOf(c).Domain)
}

// guarded reports whether the request needed a token.
func guarded(c echo.Context) bool { return c.Get(guardedKey) != nil }

func isMutation(r *http.Request) bool {
	return r.Method != http.MethodGet && r.Method != http.MethodHead
}

var (
	errNoToken  = refusef(kindUnauthorized, "the request has no token: send Authorization: Bearer TOKEN or X-Api-Key: TOKEN")
	errBadToken = refusef(kindUnauthorized, "the token is unknown, revoked or expired")
)

// errCrossOrigin refuses a change that a browser sends on behalf of another site's page. Browsers send
// requests that an HTML form could make without a CORS preflight. A token proves that the user wants the
// change, so this error is only for servers without authentication.
var errCrossOrigin = refusef(kindCrossOrigin, "a web page of another origin sent this request; to allow that, start the nodes with --auth on and --cors-origins. If the page belongs to kgs itself, set --base-url to the address that the browser shows")

const bearerScheme = "Bearer "

// requestToken returns the token of a request, or "". A bearer token takes precedence over X-Api-Key. Other
// authorization schemes are ignored: they may be meant for a proxy.
func requestToken(header http.Header) string {
	for _, value := range header["Authorization"] {
		if len(value) > len(bearerScheme) && strings.EqualFold(value[:len(bearerScheme)], bearerScheme) {
			return strings.TrimSpace(value[len(bearerScheme):])
		}
	}
	if values := header["X-Api-Key"]; len(values) > 0 {
		return values[0]
	}
	return ""
}
