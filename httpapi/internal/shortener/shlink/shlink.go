// Package shlink serves the REST API of Shlink (https://shlink.io), version 3, as far as kgs has the data for it. The
// package only translates requests and responses. The packages links and domains validate the requests and make the
// changes.
//
// A program that was written for Shlink only needs another base URL. Where Shlink ignores some input, kgs ignores it
// too. If kgs cannot honor a JSON field or query parameter that Shlink would honor, it answers with Shlink's error
// invalid-data. A route that kgs cannot support answers 501 not_supported.
//
// Lists are sorted by short code by default. For a sort order that has no index, the node reads all matching links, up
// to 100,000. A client can page through at most the first 10,000 items of a list.
package shlink

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/domains"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/links"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/health"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	Now() time.Time // the time by which links expire; this machine's clock may be wrong
	List(ctx context.Context, l cluster.Level, q fsm.ListQuery) (fsm.List, error)
	TagCounts(ctx context.Context, l cluster.Level, q fsm.TagQuery) (page []fsm.NamedCount, next string, err error)
	SumVisits(ctx context.Context, l cluster.Level, domain, tag string) (*pb.Visits, error)
	TagTotals(ctx context.Context, l cluster.Level, domain string, tags []string) ([]fsm.TagTotal, error)
	UnknownVisits(ctx context.Context, l cluster.Level, domain string) (*pb.Visits, error)
	Visits(ctx context.Context, l cluster.Level, key string) (at string, v *pb.Visits, err error)
	Link(ctx context.Context, l cluster.Level, key string) (at string, link *pb.Link, err error)
	Tags(ctx context.Context, l cluster.Level, after string, limit int) ([]string, error)
	Domains(ctx context.Context, l cluster.Level) ([]*pb.Domain, error)
	Machine() *fsm.Machine
	Counts(ctx context.Context, l cluster.Level) (cluster.Counts, error)
}

// Handler serves Shlink's API. It is safe for concurrent use.
type Handler struct {
	node    Node
	site    *site.Site
	access  *access.Checker
	links   *links.Handler
	domains *domains.Handler
	health  *health.Handler
	drain   *conns.Drain
}

// New returns a Handler.
func New(node Node, site *site.Site, access *access.Checker, links *links.Handler, domains *domains.Handler, health *health.Handler, drain *conns.Drain) *Handler {
	return &Handler{
		node:    node,
		site:    site,
		access:  access,
		links:   links,
		domains: domains,
		health:  health,
		drain:   drain,
	}
}
