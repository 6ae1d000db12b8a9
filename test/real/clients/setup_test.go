package clients

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// optionForCA is how each client gets a private CA.
var optionForCA = map[string]string{"go": "Config.TLS", "python": "tls=", "typescript": "NODE_EXTRA_CA_CERTS"}

// startUntrusted starts a server with an unknown CA, and counts its connections.
func startUntrusted(t *testing.T, connections *atomic.Int32) (url string) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}

	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

// setup checks what happens when a program is first deployed.
func (s subject) setup(cases *group) {
	cases.run("setup without the CA", func(t *testing.T) {
		for count := 1; count <= 3; count++ {
			var connections atomic.Int32
			var addrs []string
			for range count {
				addrs = append(addrs, startUntrusted(t, &connections))
			}

			began := time.Now()
			r := s.want(t, order{Op: "take", Count: 1, Addrs: addrs}, failed, "")
			took := time.Since(began)
			check.Contains(t, r.Message, optionForCA[s.name])

			if took > patience-maxSilence {
				t.Errorf("%d addresses: the client has retried until its timeout", count)
			}

			// A slow handshake causes a few more connections, and a stall any number.
			if got := connections.Load(); got > 20 && took < maxSilence {
				t.Errorf("%d addresses got %d connections, want at most 20", count, got)
			}
		}
	})

	cases.run("setup with a token file", func(t *testing.T) {
		for _, lineEnd := range []string{"\n", "\r\n"} {
			s.want(t, order{Op: "take", Count: 1, Token: s.cluster.Token + lineEnd}, ok, "")
		}
	})
}
