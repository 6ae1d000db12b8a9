package httpapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// overBoth runs a test that takes long with both protocols, because they handle the deadlines of a connection
// differently.
func overBoth(t *testing.T, node func(t *testing.T) Service, try func(t *testing.T, client *http.Client)) {
	certified := httptest.NewTLSServer(nil) // provides a certificate
	defer certified.Close()
	trust := certified.Client().Transport.(*http.Transport).TLSClientConfig
	for protocol, http2 := range map[string]bool{"HTTP/1.1": false, "HTTP/2.0": true} {
		t.Run(protocol, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				s := serverWith(t, Config{Service: node(t), TLS: &tls.Config{Certificates: certified.TLS.Certificates}})
				dial := serveInMemory(t, s)
				transport := &http.Transport{
					TLSClientConfig:   trust.Clone(),
					ForceAttemptHTTP2: http2,
					DialContext:       func(context.Context, string, string) (net.Conn, error) { return dial(), nil },
				}
				defer transport.CloseIdleConnections()
				try(t, &http.Client{Transport: transport})
			})
		})
	}
}

// pausingBody returns pieces with pauses in between.
type pausingBody struct {
	rest  string
	piece int // bytes
}

func (b *pausingBody) Read(p []byte) (int, error) {
	if b.rest == "" {
		return 0, io.EOF
	}
	time.Sleep(snapshotStall / 2)

	n := copy(p, b.rest[:min(b.piece, len(b.rest))])
	b.rest = b.rest[n:]
	return n, nil
}

// slowNode continues to work after the end of the backup.
type slowNode struct{ *testNode }

func (n slowNode) RestoreBackup(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.RestoreResult, error) {
	file, err := io.ReadAll(r)
	if err != nil {
		return cluster.RestoreResult{}, err
	}
	if n, err := r.Read(make([]byte, 1)); n != 0 || err != io.EOF {
		return cluster.RestoreResult{}, fmt.Errorf("after the end: %d bytes, %w", n, err)
	}
	select {
	case <-ctx.Done():
		return cluster.RestoreResult{}, errors.New("the client has gone")
	case <-time.After(10 * snapshotStall):
	}
	return n.Node.RestoreBackup(ctx, strings.NewReader(string(file)), request)
}

func TestARestoreTakesAsLongAsItNeeds(t *testing.T) {
	t.Parallel()
	var file string
	start := func(t *testing.T) Service {
		node := newNode(t)
		file = node.backup()
		return slowNode{node}
	}

	overBoth(t, start, func(t *testing.T, client *http.Client) {
		request, err := http.NewRequest("PUT", "https://example.com"+snapshotPath, &pausingBody{rest: file, piece: len(file)/20 + 1})
		check.NoError(t, err)
		began := time.Now()
		response, err := client.Do(request)
		check.NoError(t, err)
		defer response.Body.Close()

		if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != 200 {
			t.Errorf("got %s and the error %v, want 200: %s", response.Status, err, body)
		}

		// The upload takes about 10 minutes, and so does the node's work after it.
		if took := time.Since(began); took < 15*snapshotStall {
			t.Errorf("the restore took %v, want at least %v", took, 15*snapshotStall)
		}
	})
}

// A watch continues while its client reads it, even if nothing happens.
func TestAQuietWatchGoesOn(t *testing.T) {
	t.Parallel()
	overBoth(t, func(t *testing.T) Service { return newQuietNode(t) }, func(t *testing.T, client *http.Client) {
		response, err := client.Get("https://example.com/v1/watch")
		check.NoError(t, err)
		defer response.Body.Close()
		for start := time.Now(); time.Since(start) < 15*time.Minute; {
			if _, err := response.Body.Read(make([]byte, 1000)); err != nil {
				t.Fatalf("the stream ended after %s with %v, want it to last 15 minutes", time.Since(start), err)
			}
		}
	})
}

// newQuietNode starts a node that costs little CPU time while it idles.
func newQuietNode(t *testing.T) *testNode { return startNode(t, 5*time.Second) }

// guardedNode requires tokens, whatever the settings of its server.
type guardedNode struct{ *testNode }

func (guardedNode) TokensRequired(context.Context, bool) (bool, error) { return true, nil }

// A watch whose token is revoked after quiet minutes ends like a complete response.
func TestAQuietWatchEndsWithItsToken(t *testing.T) {
	t.Parallel()
	var node *testNode
	start := func(t *testing.T) Service {
		node = newQuietNode(t)
		return guardedNode{node}
	}
	overBoth(t, start, func(t *testing.T, client *http.Client) {
		for _, path := range []string{"/v1/watch", "/v1/cluster/watch"} {
			token, id := node.addToken(&pb.CreateToken{Role: pb.Role_READ})
			request, err := http.NewRequest("GET", "https://example.com"+path, nil)
			check.NoError(t, err)
			request.Header.Set("X-Api-Key", token)
			response, err := client.Do(request)
			check.NoError(t, err)
			check.Equal(t, response.StatusCode, 200)
			defer response.Body.Close()
			began := time.Now()
			time.AfterFunc(5*time.Minute, func() { node.Node.RevokeToken(t.Context(), id, nil) })
			_, err = io.Copy(io.Discard, response.Body)
			if lived := time.Since(began); err != nil || lived < 5*time.Minute || lived > 6*time.Minute {
				t.Errorf("%s ends after %v with the error %v, want a clean end after 5 to 6 minutes", path, lived, err)
			}
		}
	})
}
