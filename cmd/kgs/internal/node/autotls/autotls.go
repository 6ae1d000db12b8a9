// Package autotls gets TLS certificates from an ACME certificate authority (CA) such as Let's Encrypt, renews
// them, and serves them.
//
// The certificates and all other durable data are in the cluster's replicated state. A node that has ACME settings
// stores them there too, so all nodes agree on the CA and on the host names.
//
// When a certificate is missing or due for renewal, one node takes a cluster-wide lock, and orders one certificate at
// a time. To verify a host name, the CA requests a challenge from that host, and may reach any node. So the ordering
// node first stores the challenge in the state, where the other nodes can read it. A TLS handshake reads only the
// node's own copy of the state.
//
// The library certmagic talks to the CA, and keeps its accounts and challenges in the state. We do not let
// certmagic manage the certificates, for two reasons: it would write a private key and its certificate
// separately, and it would keep its backoff in the memory of one node.
//
// After a failed order, the node waits before it tries that host name again. The wait applies to that name alone, and
// delays no other name. Renewals and the certificate for the host of the base URL are ordered before other
// certificates. A node sends at most 10 orders in 10 seconds. If the ordering node dies, another node takes over
// after 10 seconds.
package autotls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	ID() string
	Certificates(context.Context, cluster.Level) (*fsm.CertificateSet, error)
	ChangeCertificates(context.Context, *pb.ChangeCertificates) error
}

// State is what this package needs of the node's *fsm.Machine.
type State interface {
	Certificates() *fsm.CertificateSet
	DomainSet() *fsm.DomainSet
	Node(id string) (*pb.Node, error)
	Version() uint32
}

// Config has the ACME settings of a node. Without Email, the node only reports on the
// certificates of other nodes.
type Config struct {
	Email     string
	Directory string         // URL
	Roots     *x509.CertPool // for connections to the directory; nil: those of the system
	Host      string         // of the base URL, in lower-case ASCII
	Port      string         // of the base URL; "" for 443
	// Listening is an address at which this process listens. It keeps certmagic from opening
	// ports of its own.
	Listening *net.TCPAddr
	// Fallback returns the certificate for all other names, and for IP addresses; nil: none.
	Fallback func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Conflict, unless it is nil, is told again and again why the node must leave the orders to others.
	// It gets nil if the node may order.
	Conflict func(error)
	Log      hclog.Logger
}

// Manager is one node's part in getting and serving certificates. It is safe for concurrent use.
type Manager struct {
	cfg    Config
	node   Node
	state  State
	parsed sync.Map // *tls.Certificate by *pb.Certificate
}

// New returns a Manager, which serves the stored certificates even before Run.
func New(node Node, state State, c Config) *Manager {
	return &Manager{cfg: c, node: node, state: state}
}

const (
	tick         = 500 * time.Millisecond // how often a node looks for work
	writeTimeout = 10 * time.Second
)

// Run keeps the node's settings in the state, and orders what is due, until ctx ends.
func (m *Manager) Run(ctx context.Context) {
	ca := newAuthority(m.cfg)
	defer ca.close()
	m.run(ctx, ca)
}

func (m *Manager) run(ctx context.Context, ca issuer) {
	o := &orderer{Manager: m, ca: ca}
	warned := false
	for ticks := time.Tick(tick); ; {
		m.forgetReplaced()
		if m.enroll(ctx) {
			obstacle := m.obstacle()
			if m.cfg.Conflict != nil {
				m.cfg.Conflict(obstacle)
			}

			if obstacle == nil {
				o.contend(ctx)
			} else if !warned {
				m.cfg.Log.Warn("this node orders no certificates", "reason", obstacle)
			}
			warned = obstacle != nil
		}

		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
	}
}

// enroll brings the settings in the state up to date: those of this node, and those of removed
// nodes. It reports whether this node has settings, and the state has them too.
func (m *Manager) enroll(ctx context.Context) bool {
	clients, own := m.state.Certificates().Clients, m.ownSettings()
	for id := range clients {
		if row, _ := m.state.Node(id); id == m.node.ID() && own == nil || id != m.node.ID() && row.GetRemoved() {
			_ = m.replaceSettings(ctx, &pb.CertificateClient{Node: id}) // the next tick tries again
		}
	}
	return own != nil && (proto.Equal(own, clients[own.Node]) || m.replaceSettings(ctx, own) == nil)
}

// ownSettings returns the row for this node, or nil if ACME is off.
func (m *Manager) ownSettings() *pb.CertificateClient {
	if m.cfg.Email == "" {
		return nil
	}
	return &pb.CertificateClient{Node: m.node.ID(), Directory: m.cfg.Directory, Host: m.cfg.Host}
}

// obstacle says why this node must leave the orders to others, or returns nil.
func (m *Manager) obstacle() error {
	if used := m.view().directory; used != m.cfg.Directory {
		return fmt.Errorf("the cluster uses %s: give all nodes the same --acme-directory", used)
	}
	return nil
}

func (m *Manager) change(ctx context.Context, timeout time.Duration, op *pb.ChangeCertificates) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := m.node.ChangeCertificates(ctx, op)
	if err != nil {
		m.cfg.Log.Debug("cannot change the certificates", "reason", err)
	}
	return err
}
