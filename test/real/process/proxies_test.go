package process

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
	"github.com/kgs-cluster/kgs/test/support/proxies"
)

func TestBehindNginx(t *testing.T) {
	testProxy(t, "nginx", func(p *proxy) {
		// A ban must outlast the restarts even on a slow machine.
		p.Proxy = proxies.NginxWith(p.t, p.cluster, ":8080", ":8080 fail_timeout=1h")
	})
}

func TestBehindHAProxy(t *testing.T) {
	testProxy(t, "haproxy", func(p *proxy) { p.Proxy = proxies.HAProxy(p.t, p.cluster) })
}

func TestBehindCaddy(t *testing.T) {
	testProxy(t, "caddy", func(p *proxy) {
		p.Proxy = proxies.Caddy(p.t, p.cluster)
		if _, err := p.web.Get("https://stranger.example/livez"); err == nil {
			p.t.Error("a name that is no domain has a certificate")
		}
	})
}

func TestBehindTraefik(t *testing.T) {
	testProxy(t, "traefik", func(p *proxy) { p.Proxy = proxies.Traefik(p.t, p.cluster) })
}

// testProxy runs all tests of a proxy, with and without TLS on the nodes. start must start it.
func testProxy(t *testing.T, program string, start func(*proxy)) {
	t.Parallel()
	for name, nodesHaveTLS := range map[string]bool{"plain": false, "tls": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newProxy(t, program, nodesHaveTLS)
			start(p)
			p.read(p.send(201, "POST", "/v1/links", "application/json", `{"alias":"hello","url":"https://example.org/"}`))
			p.restartNodes()
			p.killLeader()
			p.use() // after the restarts, which would replay its large writes
			p.loseMajority()
		})
	}
}

// proxy is a real proxy in front of three nodes. All have the settings in docs/proxies.md.
type proxy struct {
	*proxies.Proxy
	t       *testing.T
	cluster *proc.Cluster
	stalls  *proc.Stalls
	web     *http.Client // reaches the proxy, whatever the URL
}

const proxiedSite, proxiedVisitor = "https://" + proxies.Site, "127.0.0.2"

func newProxy(t *testing.T, program string, nodesHaveTLS bool) *proxy {
	proxies.Need(t, program)
	probe, err := net.Listen("tcp", proxiedVisitor+":0")
	if err != nil {
		t.Skipf("the visitor needs a second loopback address: %v", err)
	}
	probe.Close()

	p := &proxy{t: t}
	p.cluster = proc.Layout{Nodes: 3, TLS: nodesHaveTLS, Args: proxies.NodeArgs(t, "127.0.0.1")}.Start(t)
	p.stalls = p.cluster.WatchStalls()
	p.cluster.AwaitToken()
	p.cluster.Certify("site")

	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(proxiedVisitor)}}
	p.web = &http.Client{
		Timeout:       patience,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			TLSClientConfig:     &tls.Config{InsecureSkipVerify: true},
			MaxIdleConnsPerHost: postsInFlight,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return dialer.DialContext(ctx, "tcp", p.Addr)
			},
		},
	}
	return p
}

// send sends a request with false headers, which must not reach the node.
func (p *proxy) send(status int, method, path, contentType, body string) *http.Response {
	p.t.Helper()
	r, _ := http.NewRequestWithContext(p.t.Context(), method, proxiedSite+path, strings.NewReader(body))
	r.Header = http.Header{
		"Authorization":    {"Bearer " + p.cluster.Token},
		"Content-Type":     {contentType},
		"X-Kgs-Timeout":    {"30s"}, // the default would not outlast a stall
		"X-Forwarded-For":  {"192.0.2.1"},
		"X-Forwarded-Host": {"go.example"},
		"Forwarded":        {"for=192.0.2.2;host=go.example"},
	}
	response, err := p.web.Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	if response.StatusCode != status {
		p.t.Fatalf("%s %s: got %s, want %d: %.500s",
			method, path, response.Status, status, p.read(response))
	}
	return response
}

func (p *proxy) read(response *http.Response) string {
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return string(data)
}

// use does what fails with the default settings of a proxy.
func (p *proxy) use() {
	p.send(201, "POST", "/v1/domains", "application/json", `{"name":"go.example"}`)
	check.AwaitTrue(p.t, "the audit log has the visitor's address", func() bool {
		return slices.ContainsFunc(p.cluster.Nodes, func(n *proc.Node) bool {
			return strings.Contains(n.Output.String(), proxiedVisitor)
		})
	})

	events := p.send(200, "GET", "/v1/watch", "", "").Body
	long := strings.Repeat("я", 1000)
	p.send(201, "POST", "/v1/links", "application/json", `{"alias":"long","url":"https://example.org/`+long+`"}`)
	if _, err := io.CopyN(io.Discard, events, 1); err != nil {
		p.t.Errorf("the proxy holds back events: %v", err)
	}
	events.Close()
	if got := p.send(302, "GET", "/long", "", "").Header.Get("Location"); got != "https://example.org/"+url.PathEscape(long) {
		p.t.Errorf("the link leads to %s", got)
	}

	var batch strings.Builder
	random, noise := rand.NewChaCha8([32]byte{}), make([]byte, 1000)
	for range 1100 {
		random.Read(noise)
		fmt.Fprintf(&batch, `{"url":"https://example.org/%x"}`+"\n", noise)
	}
	p.read(p.send(200, "POST", "/v1/links/batch", "application/x-ndjson", batch.String()))
	backup := p.read(p.send(200, "GET", "/v1/cluster/snapshot", "", ""))
	if len(backup) <= 1<<20 {
		p.t.Fatalf("the backup has only %d bytes, want more than %v", len(backup), 1<<20)
	}
	p.send(200, "PUT", "/v1/cluster/snapshot", "application/octet-stream", backup)
}
