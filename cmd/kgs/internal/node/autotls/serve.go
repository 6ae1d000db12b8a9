package autotls

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// catchUpTimeout limits the wait for newer state. A CA waits about ten seconds for an answer.
const catchUpTimeout = 5 * time.Second

// TLSConfig returns the configuration of the HTTPS port. It also answers TLS-ALPN-01 challenges.
func (m *Manager) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"h2", "http/1.1", acmez.ACMETLS1Protocol},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return m.certificate(hello.Context(), hello)
		},
	}
}

func (m *Manager) certificate(ctx context.Context, hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	name := hostName(hello.ServerName)
	if slices.Equal(hello.SupportedProtos, []string{acmez.ACMETLS1Protocol}) {
		challenge, ok := m.challenge(ctx, name, func(c acme.Challenge) bool {
			return c.Type == acme.ChallengeTypeTLSALPN01
		})
		if !ok {
			return nil, fmt.Errorf("no challenge for %.253q", name)
		}
		return acmez.TLSALPN01ChallengeCert(challenge)
	}

	if m.cfg.Fallback == nil {
		name = cmp.Or(name, m.cfg.Host) // a load balancer that checks an IP address sends no name
	} else if name == "" {
		own, err := m.cfg.Fallback(hello)
		return m.ownOrIssued(name, own), err
	}

	row := m.state.Certificates().Certificates[name]
	if len(row.GetChain()) == 0 {
		ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		set, _ := m.node.Certificates(ctx, cluster.Local) // waits only if the node has just started
		row = set.Certificates[name]
	}

	issued, err := m.parse(row)
	if err != nil || m.cfg.Fallback == nil {
		return issued, err // with nil, the client learns that the name is unknown
	}

	own, err := m.cfg.Fallback(hello)
	return Choose(name, issued, own), err
}

// Supplement makes another port serve the CA's certificate for each name for which it has no
// valid one.
func (m *Manager) Supplement(port *tls.Config) {
	getOwn := port.GetCertificate
	port.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		own, err := getOwn(hello)
		return m.ownOrIssued(hostName(hello.ServerName), own), err
	}
}

// ownOrIssued prefers the node's own certificate, which may be nil, to the CA's certificate for a name or else for
// the base URL.
func (m *Manager) ownOrIssued(name string, own *tls.Certificate) *tls.Certificate {
	rows := m.state.Certificates().Certificates
	issued, _ := m.parse(cmp.Or(rows[name], rows[m.cfg.Host])) // own may suffice
	return Choose(name, own, issued)
}

// Choose picks the certificate for a TLS handshake. name is the host name that the client asked for (SNI). Choose
// returns the first candidate that covers that host name and is valid now. If there is none, it returns the first
// candidate that is not nil.
//
// If name is "", the client dialed an IP address, and NAT may hide which address that was. Choose then accepts
// any valid certificate, but prefers a certificate that lists IP addresses.
func Choose(name string, candidates ...*tls.Certificate) *tls.Certificate {
	var anyValid *tls.Certificate
	now := time.Now()
	for _, c := range candidates {
		if c == nil || c.Leaf == nil || now.Before(c.Leaf.NotBefore) || now.After(c.Leaf.NotAfter) {
			continue
		}
		if name == "" && len(c.Leaf.IPAddresses) > 0 || c.Leaf.VerifyHostname(name) == nil {
			return c
		}
		if name == "" {
			anyValid = cmp.Or(anyValid, c)
		}
	}

	return cmp.Or(anyValid, cmp.Or(candidates...))
}

// parse returns nil if the row has no certificate, or is nil.
func (m *Manager) parse(row *pb.Certificate) (*tls.Certificate, error) {
	if len(row.GetChain()) == 0 {
		return nil, nil
	}
	if known, ok := m.parsed.Load(row); ok {
		return known.(*tls.Certificate), nil
	}
	pair, err := tls.X509KeyPair(row.Chain, row.PrivateKey)
	if err != nil {
		return nil, err
	}
	m.parsed.Store(row, &pair)
	return &pair, nil
}

// forgetReplaced drops the parsed certificates that the state no longer has.
func (m *Manager) forgetReplaced() {
	current := m.state.Certificates().Certificates
	for key := range m.parsed.Range {
		if row := key.(*pb.Certificate); current[row.Name] != row {
			m.parsed.Delete(row)
		}
	}
}

// challenge returns the stored challenge for a name. It catches up first, because the CA may
// ask sooner than this node applies the log.
func (m *Manager) challenge(ctx context.Context, name string, fits func(acme.Challenge) bool) (_ acme.Challenge, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()

	set, _ := m.node.Certificates(ctx, cluster.Linearizable) // without a leader, its own state may suffice
	var newest acme.Challenge
	var index uint64
	for path, file := range set.Files {
		var c acme.Challenge
		if file.Index > index &&
			strings.HasSuffix(path, "/challenge_tokens/"+name+".json") &&
			json.Unmarshal(file.Data, &c) == nil &&
			fits(c) {
			newest, index = c, file.Index
		}
	}

	return newest, index > 0
}

// ServeHTTP serves the port without TLS. It answers HTTP-01 challenges, and redirects
// everything else to HTTPS.
func (m *Manager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := hostName((&url.URL{Host: r.Host}).Hostname())
	if token, ok := strings.CutPrefix(r.URL.Path, "/.well-known/acme-challenge/"); ok {
		challenge, ok := m.challenge(r.Context(), name, func(c acme.Challenge) bool { return c.Token == token })
		if !ok {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "text/plain")
		io.WriteString(w, challenge.KeyAuthorization)
		return
	}

	status := http.StatusMovedPermanently
	if !m.view().wants(name) && name != m.cfg.Host {
		name, status = m.cfg.Host, http.StatusFound // the name may become a domain
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		status = http.StatusTemporaryRedirect // keeps the method and the body
	}

	host := strings.TrimSuffix(net.JoinHostPort(name, m.cfg.Port), ":")
	to := url.URL{Scheme: "https", Host: host, Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
	w.Header().Set("Location", to.String())
	w.WriteHeader(status)
}

func hostName(text string) string { return strings.ToLower(strings.TrimSuffix(text, ".")) }
