package remote

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func TestExplainNamesTheProxy(t *testing.T) {
	t.Setenv("HTTP_PROXY", "")
	t.Setenv("http_proxy", "http://127.0.0.1:1")
	t.Setenv("HTTPS_PROXY", "http://127.0.0.1:1")

	refuse := func(status int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
	}
	signInPage := func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Type", "text/html") }

	for _, tt := range []struct {
		name, scheme, variable string
		proxy                  http.HandlerFunc // nil: nothing listens
	}{
		{"down", "http", "http_proxy", nil},
		{"refuses", "http", "http_proxy", refuse(http.StatusForbidden)},
		{"wants a password", "http", "http_proxy", refuse(http.StatusProxyAuthRequired)},
		{"shows a page", "http", "http_proxy", signInPage},
		{"refuses a tunnel", "https", "HTTPS_PROXY", refuse(http.StatusForbidden)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			proxy := httptest.NewServer(tt.proxy)
			defer proxy.Close()
			if tt.proxy == nil {
				proxy.Close()
			}

			got := explainThrough(t, proxy, tt.scheme+"://node.example:8080")
			for _, want := range []string{
				"through the proxy " + proxy.URL + ": ",
				"; check the proxy in " + tt.variable + ", or add node.example to NO_PROXY",
			} {
				if !strings.Contains(got, want) {
					t.Errorf("got %q, want it to contain %q", got, want)
				}
			}
			if strings.Contains(got, "secret") || strings.Contains(got, "is a node running") {
				t.Errorf("got %q, want neither the proxy's password nor advice about the node", got)
			}
		})
	}
}

func TestExplainDoesNotBlameAWorkingProxy(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		w.Write([]byte(`{"code":"link_not_found"}`))
	}))
	defer proxy.Close()

	got := explainThrough(t, proxy, "http://node.example:8080")
	if !strings.Contains(got, "link_not_found") || strings.Contains(got, "proxy") {
		t.Errorf("got %q, want only the node's refusal", got)
	}
}

// One node is down and the other refuses. Its answer shows that the proxy works.
func TestExplainDoesNotBlameTheProxyIfAnyNodeAnswers(t *testing.T) {
	down := &client.ProxyError{
		Proxy: &url.URL{Scheme: "http", Host: "127.0.0.1:1"},
		Node:  &url.URL{Scheme: "http", Host: "node.example:8080"},
		Err:   &client.Error{Status: http.StatusBadGateway},
	}
	refusal := &client.Error{Status: http.StatusServiceUnavailable, Code: client.CodeStopped}

	got := Explain(errors.Join(refusal, down)).Error()
	if strings.Contains(got, "check the proxy") {
		t.Errorf("got %q, want no advice about the proxy", got)
	}
}

// explainThrough returns the explained error of a request through a proxy. It sets the proxy in the transport,
// because net/http reads the environment only once per process.
func explainThrough(t *testing.T, proxy *httptest.Server, addr string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	via := &url.URL{
		Scheme: "http",
		User:   url.UserPassword("ann", "secret"),
		Host:   proxy.Listener.Addr().String(),
	}
	c, err := client.New(client.Config{
		Addrs:      []string{addr},
		HTTPClient: &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(via)}},
		FailFast:   true,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	_, err = c.GetLink(ctx, "abc")
	if err == nil {
		t.Fatal("GetLink succeeded, want an error")
	}
	return Explain(err).Error()
}
