package status

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// n2With starts a server with a self-signed certificate of n2. It returns its URL, and the file
// with which a client trusts it.
func n2With(t *testing.T, ip string, expires time.Time) (addr, ca string) {
	public, key, err := ed25519.GenerateKey(nil)
	check.NoError(t, err)

	template := &x509.Certificate{
		NotAfter:    expires,
		IPAddresses: []net.IP{net.ParseIP(ip)},
		URIs:        []*url.URL{certs.NodeURI("n2")},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	check.NoError(t, err)

	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL, clitest.WriteFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
}

func TestStatusCheckFailsForAMemberThatClientsCannotUse(t *testing.T) {
	closed, elsewhere := "http://"+ports.Reserve(t), "http://"+ports.Reserve(t)
	gateway := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(502, "")})
	expired, ca := n2With(t, "127.0.0.1", time.Now().Add(-time.Hour))
	misnamed, _ := n2With(t, "127.0.0.9", time.Now().Add(time.Hour))
	untrusted, _ := n2With(t, "127.0.0.1", time.Now().Add(time.Hour))

	for _, tt := range []struct{ name, advertised, given, reason string }{
		{"a closed port", closed, closed, "connection refused"},
		{"a slash at the end", closed, closed + "/", "connection refused"},
		{"a name for its IP address", closed, strings.Replace(closed, "127.0.0.1", "localhost", 1), "connection refused"},
		{"a proxy without its node", gateway, gateway, "502"},
		{"an expired certificate", expired, expired, "has expired"},
		{"an expired certificate at another address", elsewhere, expired, "has expired"},
		{"a certificate without the address", elsewhere, misnamed, "not 127.0.0.1"},
		{"another CA", untrusted, untrusted, "unknown authority"},
		{"the wrong scheme", untrusted, strings.Replace(untrusted, "https", "http", 1), "400"},
		{"a stale address", elsewhere, closed, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			const status = `{"cluster_id":"c1","leader":"n1","warnings":[],"nodes":[{"id":"n1","healthy":true},{"id":"n2","http":%q,"healthy":true}]}`
			n1 := nodeOf(t, "c1", 200, fmt.Sprintf(status, tt.advertised))

			alone := kgs.Run(t, "", "cluster", "status", "--check", "--addr", n1)
			check.Equal(t, alone.Code, cli.ExitOK)

			got := kgs.Run(t, "", "cluster", "status", "--check", "--ca", ca, "--addr", tt.given+","+n1)
			if tt.reason == "" {
				check.Equal(t, got.Code, cli.ExitOK)
				return
			}

			check.Equal(t, got.Code, cli.ExitServer)
			clitest.CheckContains(t, got.Stderr, "clients cannot use n2 at "+tt.given+": ", tt.reason)
			check.Equal(t, strings.Count(got.Stderr, "one cluster"), 0)
		})
	}
}

func TestClusterCheckNamesAnExpiredCertificate(t *testing.T) {
	program := clitest.With(func() *cobra.Command {
		f := &remote.Flags{}
		return f.Register(NewCheckCommand(f))
	})
	expired, ca := n2With(t, "127.0.0.1", time.Now().Add(-time.Hour))

	for _, voters := range []string{"n1,n2,n3", "n1"} { // n2 votes, or is a read replica
		addrs := fakeNodes(t, "r", voters) + "," + expired
		got := program.Run(t, "", "check", "--timeout", "1ms", "--ca", ca, "--addr", addrs)
		check.Equal(t, got.Code, cli.ExitServer)
		clitest.CheckContains(t, got.Stderr, "clients cannot use n2 at "+expired, "has expired")
		check.Equal(t, strings.Count(got.Stderr, "one cluster"), 0)
	}
}
