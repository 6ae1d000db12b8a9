// Package redirect serves the visitors of short links: the redirect, the preview, the QR code, the password
// form and the error pages. It also limits how often a visitor may request unknown keys or enter wrong
// passwords.
//
// These routes need no token, and every node answers them from its own state. Each answer reveals whether a key has a
// link, so an attacker could use any of the routes to guess keys. Therefore all routes share one lookup, which counts
// each miss against the visitor's address.
//
// If a link's redirect is refused, so are its preview and its QR code. The exception is a link that is paused or not
// active yet, which does have a QR code. Previews and QR codes do not count as visits.
//
// Before its start time (not_before), a link answers 404, so that its target stays hidden. It answers 410 once it has
// expired or reached its visit limit. To keep that limit exact, each visit of such a link goes through the raft log. A
// HEAD request does not count as a visit, and bots do not use up the limit. A browser uses up a one-time link only
// with a button.
package redirect

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/visits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/admission"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/health"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/metrics"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	Machine() *fsm.Machine
	Now() time.Time            // the time by which links expire; this machine's clock may be wrong
	DomainSet() *fsm.DomainSet // nil without domains
	VisitLink(ctx context.Context, key, passwordHash string) cluster.Outcome
	Link(ctx context.Context, l cluster.Level, key string) (at string, link *pb.Link, err error)
	Age() (age time.Duration, leading bool)
}

// Config has the parts that a Handler uses. All must be set, except for MissLimit.
type Config struct {
	Site      *site.Site
	Access    *access.Checker
	Health    *health.Handler // answers monitors at /
	Visits    *visits.Counter
	Hashing   *limits.Hashing
	Gate      *admission.Gate
	QRCodes   *limits.Slots
	Metrics   *metrics.Set
	Drain     *conns.Drain
	MissLimit float64 // keys without a link per second and address; 0: no limit
}

// Handler serves the public routes below a link's key, and /. It is safe for concurrent use.
type Handler struct {
	Config
	node       Node
	missLimits *limits.Rate // nil: none
	guesses    guesses
}

// New returns a Handler.
func New(node Node, c Config) *Handler {
	return &Handler{Config: c, node: node, missLimits: limits.NewRate(c.MissLimit, missBurst), guesses: newGuesses()}
}
