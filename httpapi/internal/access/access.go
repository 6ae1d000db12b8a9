// Package access decides who sends a request and what they may touch: token, role, owner, domain and rate limit. Its
// only state is the budgets of that limit.
//
// The router calls [Checker.Admit] and [Checker.EnterDomain] before a handler. They store their results in the
// request's echo.Context, where the handler reads them with [Bearer], [Actor] and [Domain].
//
// Each API request has a domain: the one that it names, else that of its token, else the default domain. So a client
// that knows nothing of domains sees exactly one, and can never confuse two links with the same key. The Host header
// plays no part, because a node that lags might interpret it differently.
//
// Idempotency keys belong to their owner and their domain, so that nobody receives the response to another's request.
package access

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/metrics"
	"github.com/kgs-cluster/kgs/httpapi/internal/site"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	TokensRequired(ctx context.Context, change bool) (bool, error)
	AuthenticateChange(ctx context.Context, token string) (fsm.Bearer, error)
	Remembers(idempotencyKey string) bool
	DomainSet() *fsm.DomainSet // nil without domains
	Domains(ctx context.Context, l cluster.Level) ([]*pb.Domain, error)
	Authenticate(ctx context.Context, token string) (fsm.Bearer, error)
}

// Config has the settings of a Checker.
type Config struct {
	Auth       bool    // requires tokens even if the cluster does not
	RateLimit  float64 // requests per second and client; 0: no limit
	HasDomains bool    // false if the node would ignore the domain of a link or a token
}

// Checker checks the rights of requests. It is safe for concurrent use.
type Checker struct {
	node          Node
	site          *site.Site
	metrics       *metrics.Set
	auth          bool
	hasDomains    bool
	requestLimits *limits.Rate // nil: none
}

// New returns a Checker.
func New(node Node, site *site.Site, metrics *metrics.Set, c Config) *Checker {
	return &Checker{
		node: node, site: site, metrics: metrics,
		auth: c.Auth, hasDomains: c.HasDomains, requestLimits: limits.NewRate(c.RateLimit, requestBurst),
	}
}
