package mux

import (
	"crypto/x509"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestIdentify(t *testing.T) {
	ca, otherCA := newTestCA(t), newTestCA(t)
	node := func(c Credentials) string {
		m, _ := secured(t, "n2", c)
		return m.cfg.Listener.Addr().String()
	}
	expired := ca.sign(func(c *x509.Certificate) {
		c.URIs = []*url.URL{{Scheme: "kgs", Host: "node", Path: "/n2"}}
		c.NotAfter = time.Now().Add(-time.Minute)
	})
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()

	for _, tt := range []struct {
		name         string
		own          Credentials
		addr         string
		wantNode     string
		wantOtherTLS bool
	}{
		{"no TLS", nil, node(nil), "n2", false},
		{"the same CA", ca.node("n1"), node(ca.node("n2")), "n2", false},
		{"another CA", ca.node("n1"), node(otherCA.node("n2")), "", true},
		{"only this node has TLS", ca.node("n1"), node(nil), "", true},
		{"only the other node has TLS", nil, node(ca.node("n2")), "", true},
		{"an expired certificate", ca.node("n1"), node(expired), "", false},
		{"another service with TLS", ca.node("n1"), node(otherCA.sign(func(*x509.Certificate) {})), "", false},
		{"another service without TLS", ca.node("n1"), web.Listener.Addr().String(), "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := start(t, tcp{}, "127.0.0.1:0", func(cfg *Config) {
				cfg.Self = func() Identity { return Identity{ClusterID: "other", NodeID: "n1"} }
				cfg.TLS = tt.own
				cfg.Heartbeat = handshakeTimeout
				cfg.AfterHandshake = func(h identity.Handshake) error {
					t.Errorf("the node acts on %+v, want only a question", h)
					return nil
				}
			})

			peer, err := m.Identify(tt.addr)
			check.Equal(t, peer.NodeID, tt.wantNode)
			if errors.Is(err, ErrOtherTLS) != tt.wantOtherTLS {
				t.Errorf("got the error %v, want ErrOtherTLS: %t", err, tt.wantOtherTLS)
			}
		})
	}
}
