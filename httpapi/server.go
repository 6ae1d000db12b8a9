package httpapi

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/httpapi/internal/admin/backup"
	"github.com/kgs-cluster/kgs/httpapi/internal/admin/members"
	"github.com/kgs-cluster/kgs/httpapi/internal/admin/signin"
	"github.com/kgs-cluster/kgs/httpapi/internal/admin/tokens"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/codes"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/openapi"
	"github.com/kgs-cluster/kgs/httpapi/internal/router"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/domains"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/imports"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/links"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/redirect"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/shlink"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/visitreports"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/visits"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/webhooks"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/health"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/metrics"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/stream"
)

// Server is the HTTP front end of one node. It is safe for concurrent use.
type Server struct {
	config  Config
	nodeID  []string    // value of X-Kgs-Node
	closing atomic.Bool // each response asks the client to close its connection

	drain    *conns.Drain
	capacity capacity
	metrics  *metrics.Set
	visits   *visits.Counter
	router   *router.Router

	// The handlers of the route table.
	keys     *keys.Handler
	codes    *codes.Handler
	links    *links.Handler
	imports  *imports.Handler
	redirect *redirect.Handler
	reports  *visitreports.Handler
	domains  *domains.Handler
	tokens   *tokens.Handler
	signIn   *signin.Handler
	members  *members.Handler
	backup   *backup.Handler
	webhooks *webhooks.Handler
	health   *health.Handler
	shlink   *shlink.Handler
	openAPI  router.Handler
}

// How many expensive requests of each kind run at the same time; further ones wait.
// Config.MaxBatches is another.
const (
	maxReturns      = 4 // returns of many keys, each up to 16 MiB
	maxBulks        = 2 // steps of bulk actions
	maxFiles        = 2 // files of imports, each up to 32 MiB
	maxWalks        = 2 // Shlink's lists of many links, each up to 150 MB
	maxSnapshots    = 4 // backups and restores
	maxWebhookTests = 8 // test deliveries
)

// maxUnread limits the total size of batch responses that are still being sent. Below it, a
// batch releases its slot before the client has read the response.
const maxUnread = 128 << 20

// capacity is what the expensive requests of a server compete for.
type capacity struct {
	batches, returns, bulks, files, walks, snapshots, webhookTests *limits.Slots

	unread  *limits.Budget
	hashing *limits.Hashing
}

func newCapacity(maxBatches int) capacity {
	return capacity{
		batches:      limits.NewSlots(maxBatches, "batches"),
		returns:      limits.NewSlots(maxReturns, "returns of many keys"),
		bulks:        limits.NewSlots(maxBulks, "bulk actions"),
		files:        limits.NewSlots(maxFiles, "files to import"),
		walks:        limits.NewSlots(maxWalks, "requests that read many links; try another node"),
		snapshots:    limits.NewSlots(maxSnapshots, "backups or restores"),
		webhookTests: limits.NewSlots(maxWebhookTests, "test deliveries"),
		unread:       limits.NewBudget(maxUnread),
		hashing:      limits.NewHashing(),
	}
}

// New returns a Server. It has no Close; Serve ends with its context.
func New(c Config) (*Server, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("httpapi: %w", err)
	}

	c = c.withDefaults()
	s := &Server{
		config:   c,
		nodeID:   []string{c.Service.ID()},
		drain:    conns.NewDrain(),
		capacity: newCapacity(c.MaxBatches),
	}

	if err := s.assemble(adapt(c.Service)); err != nil {
		return nil, fmt.Errorf("httpapi: %w", err)
	}
	return s, nil
}

// assemble builds the parts, each from the ones before it.
func (s *Server) assemble(n node) error {
	c, room := s.config, s.capacity
	own, err := site.New(n, site.Config{
		BaseURL:        c.BaseURL,
		OwnHosts:       c.OwnHosts,
		TrustedProxies: c.TrustedProxies,
		Country:        c.Country,
	})
	if err != nil {
		return err
	}
	if s.metrics, err = metrics.New(c.Registry, c.Version); err != nil {
		return err
	}
	s.metrics.MaxConnections.Set(float64(c.MaxConns))
	s.visits = visits.NewCounter(n, visits.Config{
		Lost:      s.metrics.VisitsLost,
		Held:      s.metrics.VisitsHeld,
		Unwritten: s.metrics.VisitsUnwritten,
		Logger:    c.Logger,
	})
	checker := access.New(n, own, s.metrics, access.Config{
		Auth:       c.Auth,
		RateLimit:  c.RateLimit,
		HasDomains: hasDomains(c.Service),
	})
	streams := stream.NewHub(checker, s.metrics, s.drain)

	s.health = &health.Handler{Node: n, Drain: s.drain}
	s.keys = &keys.Handler{Node: n, Access: checker, Returns: room.returns}
	s.codes = codes.New(n, checker, codes.NewGuesses(cmp.Or(c.GuessLimit, DefaultGuessLimit), c.GuessLimit == 0, s.metrics.LimitedCodes))
	s.links = &links.Handler{
		Node:    n,
		Site:    own,
		Access:  checker,
		Stream:  streams,
		Log:     c.Logger,
		Batches: room.batches,
		Unread:  room.unread,
		Bulks:   room.bulks,
		Hashing: room.hashing,
	}
	s.imports = &imports.Handler{Node: n, Site: own, Access: checker, Files: room.files, Creator: s.links.Creator}
	s.redirect = redirect.New(n, redirect.Config{
		Site:      own,
		Access:    checker,
		Health:    s.health,
		Visits:    s.visits,
		Hashing:   room.hashing,
		Metrics:   s.metrics,
		Drain:     s.drain,
		MissLimit: c.MissLimit,
	})
	s.reports = &visitreports.Handler{Node: n, Site: own}
	s.domains = &domains.Handler{Node: n, Site: own, Access: checker, Certificates: c.Certificates}
	s.tokens = &tokens.Handler{Node: n, Access: checker}
	s.signIn = signin.New(n, own, checker, c.SignIn, c.Logger, c.AuditLogger)
	s.members = members.New(n, streams, c.Country != nil)
	s.backup = &backup.Handler{Node: n, Access: checker, Snapshots: room.snapshots, Log: c.Logger}
	s.shlink = shlink.New(n, own, checker, s.links, s.domains, s.health, s.drain, room.walks)
	s.openAPI = openapi.NewHandler(s.routes, c.Version, own.Prefix())
	s.webhooks, err = webhooks.New(n, own, checker, webhooks.Config{
		Allow:     c.WebhookAllow,
		Dial:      c.WebhookDial,
		UserAgent: "kgs/" + c.Version,
		Tests:     room.webhookTests,
		Registry:  c.Registry,
		Log:       c.Logger,
	})
	if err != nil {
		return err
	}

	s.router = router.New(n, s.routes(), router.Config{
		Site:        own,
		Access:      checker,
		Redirect:    s.redirect,
		Metrics:     s.metrics,
		Drain:       s.drain,
		Tracer:      c.Tracer,
		Log:         c.Logger,
		AuditLog:    c.AuditLogger,
		CORSOrigins: c.CORSOrigins,
	})
	return nil
}
