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
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestBehindNginx(t *testing.T) {
	p := newProxy(t, "nginx")
	p.cluster.Certify("site")
	config := "daemon off; master_process off; pid nginx.pid; events {} http { access_log off;\n"
	for kind := range strings.FieldsSeq("client_body proxy fastcgi uwsgi scgi") {
		config += kind + "_temp_path temp;\n"
	}
	config += p.printed("nginx", "127.0.0.1:8080", p.node, "listen 443", "listen "+p.addr, "listen 80", "listen "+ports.Reserve(t), "/etc/ssl/kgs", p.cluster.CertDir())
	p.start("-e", "stderr", "-p", p.dir, "-c", p.save("nginx.conf", config+"}"))
	p.use()
}

func TestBehindCaddy(t *testing.T) {
	p := newProxy(t, "caddy")
	_, port, _ := net.SplitHostPort(p.addr)
	config := p.printed("caddyfile", "127.0.0.1:8080", p.node, // Caddy gets one TCP port on loopback, and its own CA instead of ACME
		"on_demand_tls {", "admin off\nservers {\nprotocols h1 h2\n}\nlocal_certs\nskip_install_trust\nauto_https disable_redirects\nhttps_port "+port+"\non_demand_tls {",
		"https:// {", "https:// {\nbind 127.0.0.1", "on_demand\n", "on_demand\nissuer internal\n")
	p.start("run", "--config", p.save("Caddyfile", config))
	p.use()
	if _, err := p.web.Get("https://stranger.example/livez"); err == nil {
		t.Error("a name that is no domain has a certificate")
	}
}

// proxy is a real proxy in front of a node. Both have the settings in docs/proxies.md.
type proxy struct {
	t            *testing.T
	program, dir string
	addr, node   string // where they listen
	cluster      *proc.Cluster
	web          *http.Client // reaches the proxy, whatever the URL
}

const proxiedSite, proxiedVisitor = "https://s.example.com", "127.0.0.2"

func newProxy(t *testing.T, program string) *proxy {
	t.Parallel()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("%s is not installed (Debian: %[1]s)", program)
	}
	probe, err := net.Listen("tcp", proxiedVisitor+":0")
	if err != nil {
		t.Skipf("the visitor needs a second loopback address: %v", err)
	}
	probe.Close()
	p := &proxy{t: t, program: program, dir: t.TempDir(), addr: ports.Reserve(t)}
	p.cluster = proc.Start(t, 1, "--config", p.save("kgs.yaml", p.printed("yaml")))
	p.cluster.AwaitToken()
	p.node = strings.TrimPrefix(p.cluster.Nodes[0].URL, "http://")
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(proxiedVisitor)}}
	p.web = &http.Client{
		Timeout:       patience,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return dialer.DialContext(ctx, "tcp", p.addr)
			},
		},
	}
	return p
}

// printed returns a block of the page, with pairs of old and new texts replaced. Each must occur.
func (p *proxy) printed(language string, pairs ...string) string {
	page, err := os.ReadFile("../../../docs/proxies.md")
	_, block, found := strings.Cut(string(page), "```"+language+"\n")
	if !found {
		p.t.Fatalf("want a block of %s; reading the page returned %v", language, err)
	}
	block, _, _ = strings.Cut(block, "```")
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(block, pairs[i]) {
			p.t.Fatalf("the block of %s lacks %q", language, pairs[i])
		}
	}
	return strings.NewReplacer(pairs...).Replace(block)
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
	server.Env = []string{"HOME=" + p.dir}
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
	proc.Until(p.t, patience, func() (bool, string) {
		response, err := p.web.Get(proxiedSite + "/livez")
		return err == nil && response.Body.Close() == nil, fmt.Sprint(err)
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
		return strings.Contains(p.cluster.Nodes[0].Output.String(), proxiedVisitor)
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
