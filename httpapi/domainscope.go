package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

// Each API request has a domain: the one that it names, else that of its token, else the default domain. So a
// client that knows nothing of domains sees exactly one, and can never confuse two links with the same key. The
// Host header plays no part, because a node that lags might interpret it differently.

// allDomains is how clients ask for the links of all domains.
const allDomains = "*"

// reach says how a route deals with domains.
type reach uint8

const (
	closed     reach = iota // refuses tokens that are limited to a domain
	neutral                 // has no parameter domain
	oneDomain               // acts on one domain
	anyDomains              // also accepts allDomains
	spanning                // like anyDomains, but acts on all by default, as Shlink does
)

// reaches lists the paths that respect domainOf, or show no links. All others are closed.
var reaches = map[string]reach{
	"/v1/keys": neutral, "/v1/keys/return": neutral, "/v1/keyspaces": neutral, "/v1/keyspaces/:name": neutral,
	"/v1/cluster": neutral, "/v1/cluster/watch": neutral, "/v1/tokens/self": neutral,
	"/v1/domains": neutral, "/v1/domains/:name": neutral,

	"/v1/links/batch": oneDomain,
	"/v1/links":       anyDomains, "/v1/links/bulk/delete": anyDomains, "/v1/links/bulk/update": anyDomains,
	"/v1/tags": anyDomains, "/v1/tags/rename": anyDomains, "/v1/tags/delete": anyDomains, "/v1/watch": anyDomains,
	"/v1/visits": anyDomains, "/v1/visits/unknown": anyDomains,

	shlinkRoot + "/domains": neutral, shlinkRoot + "/mercure-info": neutral,
	shlinkRoot + "/short-urls": spanning, shlinkRoot + "/tags": spanning, shlinkRoot + "/tags/stats": spanning,
	shlinkRoot + "/visits": spanning, shlinkRoot + "/visits/orphan": spanning,
}

func (r route) reach() reach {
	if strings.HasPrefix(r.path, "/v1/links/:key") || strings.HasPrefix(r.path, shlinkRoot+"/short-urls/:key") ||
		r.method == http.MethodPost && (r.path == "/v1/links" || r.path == shlinkRoot+"/short-urls") {
		return oneDomain
	}
	return reaches[r.path]
}

const domainKey = "domain"

// domainOf returns the domain of an API request as a filter: a name, fsm.DefaultDomain, or "" for all.
func domainOf(c echo.Context) string {
	if domain, ok := c.Get(domainKey).(string); ok {
		return domain
	}
	return fsm.DefaultDomain
}

// enterDomain determines domainOf, and refuses a request that leaves the domain of its token.
func (s *Server) enterDomain(ctx context.Context, c echo.Context, to route) error {
	r, limit := c.Request(), bearerOf(c).Domain
	if limit == "" && r.URL.RawQuery == "" && !isShlink(to.path) {
		return nil
	}
	reach := to.reach()
	if limit != "" && reach == closed {
		return refusef(kindWrongDomain, "this request concerns all domains, and the token is limited to %s", limit)
	}
	if limit != "" || reach == spanning {
		c.Set(domainKey, limit)
	}
	if reach < oneDomain {
		return nil
	}
	query, err := readShlinkQuery(r) // without a garbled domain, the request would mean another link
	if err != nil || !query.Has("domain") || query.Get("domain") == "" && isShlink(to.path) {
		return err
	}
	if query.Get("domain") == allDomains && reach == oneDomain && limit == "" {
		return invalidf("domain: this request needs one domain, not %s", allDomains).of("domain")
	}
	return s.chooseDomain(ctx, c, query.Get("domain"))
}

// chooseDomain sets domainOf to what the client has named.
func (s *Server) chooseDomain(ctx context.Context, c echo.Context, text string) error {
	if text == allDomains {
		c.Set(domainKey, bearerOf(c).Domain)
		return nil
	}
	name, err := s.allowedDomain(c, text)
	if err == nil && name != fsm.DefaultDomain && s.service.DomainSet().Get(name) == nil {
		_, err = s.findDomain(ctx, cluster.Linearizable, name) // it may have been added through another node
		if idem, _ := idempotency(c, nil); err != nil && c.Request().Method != http.MethodGet && s.isRepeat(idem) {
			err = nil // or deleted since the first attempt
		}
	}
	c.Set(domainKey, name)
	return err
}

// allowedDomain returns the stored name of a domain, if the token may use it. The domain need not exist.
func (s *Server) allowedDomain(c echo.Context, text string) (string, error) {
	name, err := s.readDomain(c.Request(), text)
	if limit := bearerOf(c).Domain; err == nil && limit != "" && name != limit {
		err = refusef(kindWrongDomain, "it can use %s, not %s", limit, name)
	}
	if !s.hasDomains && err == nil && name != fsm.DefaultDomain { // it would ignore the domain
		err = refusef(kindDomainNotFound, "%s; this node has only the default domain", name)
	}
	return name, err
}

// readDomain returns the stored name for what a client calls a domain. The hosts of the default domain stand
// for it.
func (s *Server) readDomain(r *http.Request, text string) (string, error) {
	name, err := domainName(text)
	if at, bad := parseAuthority(text); bad == nil && s.service.DomainSet().Get(name) == nil {
		// If the request's host is a valid name, it may be a domain that this node does not know yet. Only
		// Shlink's clients depend on it.
		if s.own.has(at) && (err != nil || name == at.host) || (err != nil || isShlink(r.URL.Path)) && strings.EqualFold(text, s.domain(r)) {
			return fsm.DefaultDomain, nil
		}
	}
	return name, err
}

// domainOfNew returns the domain for a new link with this field domain; "" is the default domain.
func (s *Server) domainOfNew(c echo.Context, text string) (name string, err error) {
	if name = domainOf(c); text != "" {
		name, err = s.allowedDomain(c, text)
	}
	if name == fsm.DefaultDomain {
		name = ""
	}
	return name, err
}

// linkID returns the ID for an element of a list of keys: "key" in the request's domain, or "domain/key".
func (s *Server) linkID(c echo.Context, name string) (id string, err error) {
	domain, key, named := strings.Cut(name, "/")
	if !named {
		domain, key = domainOf(c), name
	}
	if !isKey(key) {
		return "", invalidf("keys: no link can have the key %.80q", name)
	}
	if named {
		domain, err = s.allowedDomain(c, domain)
	}
	if id = fsm.LinkID(domain, key); err == nil && !fsm.InDomain(id, domainOf(c)) {
		err = invalidf("keys: no link can have the key %.80q in the domain %s; for several domains, set domain to %s", name, domainOf(c), allDomains)
	}
	return id, err
}

// inDomain returns a request's body as it enters the fingerprint. The same body in another domain is another
// request.
func inDomain(c echo.Context, body []byte) []byte {
	if domain := domainOf(c); domain != fsm.DefaultDomain {
		return append([]byte(cmp.Or(domain, allDomains)+"\x00"), body...)
	}
	return body
}
