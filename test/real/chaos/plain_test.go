package chaos

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/ports"
)

func TestIsRefused(t *testing.T) {
	_, err := plainRequest(context.Background(), http.MethodGet, "http://"+ports.Reserve(t), "")
	if !isRefused(err) {
		t.Errorf("a closed port: %v", err)
	}
	for op, want := range map[string]bool{"dial": true, "read": false, "write": false} {
		if err := (&net.OpError{Op: op, Err: os.NewSyscallError("call", syscall.ECONNRESET)}); isRefused(err) != want {
			t.Errorf("%v: refused is %v", err, !want)
		}
	}
}

func TestAStaleConnectionGetsNoWrite(t *testing.T) {
	peers := make(chan string, 3)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		peers <- r.RemoteAddr
		io.Copy(w, r.Body)
	}))
	defer server.Close()
	post := func() {
		t.Helper()
		if a, err := plainRequest(t.Context(), http.MethodPost, server.URL, "{}"); err != nil || a.body != "{}" {
			t.Fatalf("got %q, %v", a.body, err)
		}
	}
	post()
	time.Sleep(2 * staleAfter)
	post()
	if first, second := <-peers, <-peers; first == second || len(peers) > 0 {
		t.Errorf("got requests from %s, from %s and %d more, want one on each of two connections", first, second, len(peers))
	}
}

func TestAStalledClientGetsItsRedirect(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "https://example.com/")
		w.WriteHeader(http.StatusFound)
	}))
	defer server.Close()
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{PutIdleConn: func(error) { time.Sleep(2 * staleAfter) }})
	if a, err := plainRequest(ctx, http.MethodGet, server.URL, ""); err != nil || a.status != http.StatusFound {
		t.Errorf("got status %d, %v", a.status, err)
	}
}
