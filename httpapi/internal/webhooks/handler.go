package webhooks

import (
	"context"
	"net"
	"net/netip"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/site"
)

// Store is what a Handler needs of a *cluster.Node.
type Store interface {
	Node
	Webhooks(ctx context.Context, l cluster.Level) ([]*pb.Webhook, error)
	PutWebhook(ctx context.Context, op *pb.PutWebhook, idem *cluster.Idempotency) (*pb.Webhook, cluster.Outcome)
	DeleteWebhook(ctx context.Context, id string, idem *cluster.Idempotency) cluster.Outcome
	ID() string
}

// Config has the settings of a Handler.
type Config struct {
	Allow     []netip.Prefix                                                       // networks that webhooks may reach although they are not public
	Dial      func(ctx context.Context, network, address string) (net.Conn, error) // nil: TCP, checked by Allow
	UserAgent string
	Tests     *limits.Slots // test deliveries in flight
	Registry  prometheus.Registerer
	Log       hclog.Logger
}

// Handler serves /v1/webhooks, and runs the sender. It is safe for concurrent use.
type Handler struct {
	node   Store
	site   *site.Site
	access *access.Checker
	guard  guard
	sender *sender
	tests  *limits.Slots
}

// New returns a Handler, and registers the metrics of the webhooks.
func New(node Store, site *site.Site, access *access.Checker, c Config) (*Handler, error) {
	h := &Handler{node: node, site: site, access: access, guard: c.Allow, tests: c.Tests}
	h.sender = &sender{transport: newTransport(c.Allow), encode: h.encodeEvents, userAgent: c.UserAgent, log: c.Log}
	if c.Dial != nil {
		h.sender.transport.DialContext = c.Dial
	}
	if node.Machine() == nil {
		return h, nil
	}
	return h, c.Registry.Register(collector{Node: node})
}

// Run delivers events whenever the node leads, until ctx ends or the node stops. A node without a state machine has
// no events.
func (h *Handler) Run(ctx context.Context) {
	if h.node.Machine() != nil {
		h.sender.run(ctx, h.node)
	}
}
