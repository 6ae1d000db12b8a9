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
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestBehindNginx(t *testing.T) {
	testProxy(t, "nginx", func(p *proxy) {
		site := p.printed("nginx", 0, "listen 443", "listen "+p.addr, "listen 80", "listen "+ports.Reserve(p.t))
		if p.nodesHaveTLS {
			site = p.replaced(site, "proxy_pass http://kgs;", p.printed("nginx", 1))
		}

		// A ban must outlast the restarts even on a slow machine. Without bans, this changes nothing.
		site = regexp.MustCompile(`server 127\S+\d`).ReplaceAllString(site, "$0 fail_timeout=1h")

		config := "daemon off; master_process off; pid nginx.pid; events {} http { access_log off;\n"
		for kind := range strings.FieldsSeq("client_body proxy fastcgi uwsgi scgi") {
			config += kind + "_temp_path temp;\n"
		}
		p.start("-e", "stderr", "-p", p.dir, "-c", p.save("nginx.conf", config+site+"}"))
	})
}

func TestBehindHAProxy(t *testing.T) {
	testProxy(t, "haproxy", func(p *proxy) {
		site := filepath.Join(p.cluster.CertDir(), "site")
		cert, certErr := os.ReadFile(site + ".crt")
		key, keyErr := os.ReadFile(site + ".key")
		check.NoError(p.t, certErr, keyErr, os.WriteFile(site+".pem", append(cert, key...), 0o600))

		config := p.printed("haproxy", 0, "bind :443", "bind "+p.addr, "bind :80", "bind "+ports.Reserve(p.t))
		if p.nodesHaveTLS {
			config = p.replaced(config, "server n1", p.printed("haproxy", 1)+"server n1")

			// From 3.3 on, HAProxy sends the visitor's host as SNI by default. This makes older ones do so too.
			config = "defaults\ndefault-server sni req.hdr(host),field(1,:)\n" + config
		}

		// Without maxconn, HAProxy sizes its tables for the machine's limit of open files.
		p.start("-db", "-f", p.save("haproxy.cfg", "global\nmaxconn 200\n"+config))
	})
}

func TestBehindCaddy(t *testing.T) {
	testProxy(t, "caddy", func(p *proxy) {
		// Caddy gets only TCP ports on loopback, and its own CA instead of ACME.
		_, port, _ := net.SplitHostPort(p.addr)
		options := "admin off\nservers {\nprotocols h1 h2\n}\nlocal_certs\nskip_install_trust\nauto_https disable_redirects\nhttps_port " + port
		config := p.printed("caddyfile", 0,
			"127.0.0.1:8079", ports.Reserve(p.t),
			"on_demand_tls {", options+"\non_demand_tls {",
			"https:// {", "https:// {\nbind 127.0.0.1",
			"on_demand\n", "on_demand\nissuer internal\n")
		if p.nodesHaveTLS {
			config = p.replaced(config, "header_up", p.printed("caddyfile", 1)+"header_up")
		}

		p.start("run", "--config", p.save("Caddyfile", config))
		if _, err := p.web.Get("https://stranger.example/livez"); err == nil {
			p.t.Error("a name that is no domain has a certificate")
		}
	})
}

func TestBehindTraefik(t *testing.T) {
	testProxy(t, "traefik", func(p *proxy) {
		site := p.printed("yaml", 2)
		if p.nodesHaveTLS {
			site = p.replaced(site, "http://", "https://") + p.printed("yaml", 3)
		}

		config := p.printed("yaml", 1,
			":443", p.addr,
			":80", ports.Reserve(p.t),
			"/etc/traefik/kgs.yml", p.save("site.yml", site))

		// Traefik must not call its makers.
		config += "global: {checkNewVersion: false, sendAnonymousUsage: false}\n"
		p.start("--configFile", p.save("traefik.yml", config))
	})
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
			p.use() // last, because each restart would replay its large writes
		})
	}
}

// proxy is a real proxy in front of three nodes. All have the settings in docs/proxies.md.
type proxy struct {
	t            *testing.T
	program, dir string
	addr         string // where it listens
	cluster      *proc.Cluster
	nodesHaveTLS bool
	web          *http.Client // reaches the proxy, whatever the URL
}

const proxiedSite, proxiedVisitor = "https://s.example.com", "127.0.0.2"

func newProxy(t *testing.T, program string, nodesHaveTLS bool) *proxy {
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("%s is not installed (.ci/run shows where to get it)", program)
	}
	probe, err := net.Listen("tcp", proxiedVisitor+":0")
	if err != nil {
		t.Skipf("the visitor needs a second loopback address: %v", err)
	}
	probe.Close()

	p := &proxy{t: t, program: program, dir: t.TempDir(), addr: ports.Reserve(t), nodesHaveTLS: nodesHaveTLS}
	settings := p.save("kgs.yaml", p.printed("yaml", 0, "10.0.0.9", "127.0.0.1"))
	p.cluster = proc.Layout{Nodes: 3, TLS: nodesHaveTLS, Args: []string{"--config", settings}}.Start(t)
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
				return dialer.DialContext(ctx, "tcp", p.addr)
			},
		},
	}
	return p
}

// printed returns the page's block with this language and index, after the changes of replaced.
func (p *proxy) printed(language string, index int, pairs ...string) string {
	page, err := os.ReadFile("../../../docs/proxies.md")
	check.NoError(p.t, err)

	blocks := strings.Split(string(page), "```"+language+"\n")[1:]
	if index >= len(blocks) {
		p.t.Fatalf("the page has %d blocks of %s, want more", len(blocks), language)
	}
	block, _, _ := strings.Cut(blocks[index], "```")
	return p.replaced(block, pairs...)
}

// replaced returns settings with pairs of old and new texts replaced, each of which must occur. The
// nodes and certificates of the page become those of the test.
func (p *proxy) replaced(settings string, pairs ...string) string {
	for i := 0; i < len(pairs); i += 2 {
		check.Contains(p.t, settings, pairs[i])
	}

	if p.cluster != nil {
		pairs = append(pairs, "/etc/ssl/kgs", p.cluster.CertDir())
		for i, n := range p.cluster.Nodes {
			_, addr, _ := strings.Cut(n.URL, "://")
			pairs = append(pairs, fmt.Sprintf("10.0.0.%d:8080", i+1), addr)
		}
	}

	// The proxy must never call an address of the page.
	settings = strings.NewReplacer(pairs...).Replace(settings)
	if strings.Contains(settings, "10.0.0.") {
		p.t.Fatalf("the test does not know all addresses in:\n%s", settings)
	}
	return settings
}

func (p *proxy) save(name, text string) (path string) {
	path = filepath.Join(p.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return path
}

func (p *proxy) start(args ...string) {
	var log proc.Output
	server := exec.CommandContext(p.t.Context(), p.program, args...)
	server.Env = []string{"HOME=" + p.dir, "PATH=" + os.Getenv("PATH")}
	server.Stdout = &log
	server.Stderr = &log
	if err := server.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		server.Wait()
		if p.t.Failed() {
			p.t.Logf("%s wrote:\n%s", p.program, &log)
		}
	})
	p.awaitAllNodes()
}

// awaitAllNodes waits until the proxy sends requests to each node.
func (p *proxy) awaitAllNodes() {
	seen := map[string]bool{}
	proc.Until(p.t, patience, func() (bool, string) {
		response, err := p.web.Get(proxiedSite + "/livez")
		if err != nil {
			return false, err.Error()
		}
		if body := p.read(response); body != "ok" {
			return false, fmt.Sprintf("the proxy answers %s: %.200s", response.Status, body)
		}

		seen[response.Header.Get("X-Kgs-Node")] = true
		return len(seen) == len(p.cluster.Nodes), fmt.Sprintf("answers only from %v", seen)
	})
}

// send sends a request with false headers, which must not reach the node.
func (p *proxy) send(status int, method, path, contentType, body string) *http.Response {
	p.t.Helper()
	r, _ := http.NewRequestWithContext(p.t.Context(), method, proxiedSite+path, strings.NewReader(body))
	r.Header = http.Header{
		"Authorization":    {"Bearer " + p.cluster.Token},
		"Content-Type":     {contentType},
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
