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
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// overBoth runs a test that takes long with both protocols, because they handle the deadlines of a connection
// differently.
func overBoth(t *testing.T, node func() Service, try func(t *testing.T, client *http.Client)) {
	certified := httptest.NewTLSServer(nil) // provides a certificate
	defer certified.Close()
	trust := certified.Client().Transport.(*http.Transport).TLSClientConfig
	for protocol, http2 := range map[string]bool{"HTTP/1.1": false, "HTTP/2.0": true} {
		t.Run(protocol, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				s, err := New(Config{Service: node(), TLS: &tls.Config{Certificates: certified.TLS.Certificates}})
				if err != nil {
					t.Fatal(err)
				}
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
type pausingBody struct{ pieces int }

func (b *pausingBody) Read(p []byte) (int, error) {
	if b.pieces--; b.pieces < 0 {
		return 0, io.EOF
	}
	time.Sleep(snapshotStall / 2)
	return copy(p, "a piece"), nil
}

// slowNode continues to work after the end of the backup.
type slowNode struct{ *fakenode.Node }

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
	overBoth(t, func() Service {
		return slowNode{&fakenode.Node{Name: "n1"}}
	}, func(t *testing.T, client *http.Client) {
		request, err := http.NewRequest("PUT", "https://example.com"+snapshotPath, &pausingBody{20})
		if err != nil {
			t.Fatal(err)
		}
		response, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != 200 {
			t.Errorf("%s, %v: %s", response.Status, err, body)
		}
	})
}

// A watch continues while its client reads it, even if nothing happens.
func TestAQuietWatchGoesOn(t *testing.T) {
	overBoth(t, func() Service { return &fakenode.Node{Name: "n1"} }, func(t *testing.T, client *http.Client) {
		response, err := client.Get("https://example.com/v1/watch")
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		for start := time.Now(); time.Since(start) < time.Hour; {
			if _, err := response.Body.Read(make([]byte, 1000)); err != nil {
				t.Fatalf("after %s: %v", time.Since(start), err)
			}
		}
	})
}

// strictNode requires tokens.
type strictNode struct{ *changingNode }

func (strictNode) TokensRequired(context.Context, bool) (bool, error) { return true, nil }

// A watch whose token is revoked after quiet minutes ends like a complete response.
func TestAQuietWatchEndsWithItsToken(t *testing.T) {
	var node strictNode
	start := func() Service {
		node = strictNode{&changingNode{}}
		node.Name = "n1"
		return node
	}
	overBoth(t, start, func(t *testing.T, client *http.Client) {
		for _, path := range []string{"/v1/watch", "/v1/cluster/watch"} {
			node.set(func() { node.role = pb.Role_READ })
			request, err := http.NewRequest("GET", "https://example.com"+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			request.Header.Set("X-Api-Key", "good")
			response, err := client.Do(request)
			if err != nil || response.StatusCode != 200 {
				t.Fatal(response, err)
			}
			defer response.Body.Close()
			began := time.Now()
			time.AfterFunc(5*time.Minute, func() { node.set(func() { node.role = pb.Role_NO_ROLE }) })
			_, err = io.Copy(io.Discard, response.Body)
			if lived := time.Since(began); err != nil || lived < 5*time.Minute || lived > 6*time.Minute {
				t.Errorf("%s ends after %v: %v", path, lived, err)
			}
		}
	})
}
