// Package pebble runs letsencrypt/pebble, an ACME CA for tests, on loopback. It validates challenges for real: a DNS stub
// points every name at a load balancer in front of the nodes.
//
//	ca := pebble.Start(t, 0)
//	c := proc.Layout{Nodes: 3, Args: ca.Args("s.example"), ArgsOf: ca.NodeArgs}.Start(t)
//
// The nodes then serve https://s.example:PORT at ca.HTTPS. The package needs only the standard library and the go command.
package pebble

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// CA is a running Pebble, which ends with the test.
type CA struct {
	// HTTP and HTTPS stand for ports 80 and 443 of every name.
	HTTP, HTTPS *Balancer
	// Roots verifies the certificates that the CA issues.
	Roots *x509.CertPool
	// Intermediate has signed them. It is in each chain, so Chromium can be told to trust its public key.
	Intermediate *x509.Certificate

	tb        testing.TB
	directory string
	certFile  string // of the directory

	mu      sync.Mutex
	ordered []string
	unknown map[string]bool
	stall   func(*http.Request) // runs before the next validation
}

// program builds Pebble, which the go command caches.
var program = sync.OnceValues(func() (string, error) {
	run := func(dir string, args ...string) (string, error) {
		var stderr bytes.Buffer
		cmd := exec.Command("go", args...)
		cmd.Dir, cmd.Stderr = dir, &stderr
		out, err := cmd.Output()
		if err != nil {
			return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
		}
		return strings.TrimSpace(string(out)), nil
	}
	dir, err := run("", "list", "-f", "{{.Dir}}", "github.com/kgs-cluster/kgs/test/support/pebble")
	if err != nil {
		return "", err
	}
	return run(filepath.Join(dir, "tool"), "tool", "-n", "pebble")
})

// Start starts a CA whose certificates have this lifetime; 0: 90 days.
func Start(tb testing.TB, lifetime time.Duration) *CA {
	tb.Helper()
	path, err := program()
	if err != nil {
		tb.Fatal(err)
	}
	ca := &CA{
		tb:      tb,
		HTTP:    newBalancer(tb),
		HTTPS:   newBalancer(tb),
		Roots:   x509.NewCertPool(),
		unknown: map[string]bool{},
	}
	api, management := ports.Reserve(tb), ports.Reserve(tb)
	front := ca.startFront(api)
	key, err := x509.MarshalPKCS8PrivateKey(front.TLS.Certificates[0].PrivateKey)
	if err != nil {
		tb.Fatal(err)
	}
	ca.directory, ca.certFile = front.URL+"/dir", ca.write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw}))
	config := fmt.Sprintf(`{"pebble": {"listenAddress": %q, "managementListenAddress": %q, "httpPort": %s, "tlsPort": %s,
		"certificate": %q, "privateKey": %q, "keyAlgorithm": "ecdsa", "profiles": {"default": {"validityPeriod": %d}}}}`,
		api, management, ca.HTTP.Port(), ca.HTTPS.Port(), ca.certFile, ca.write(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})), lifetime/time.Second)
	ca.run(exec.Command(path, "-config", ca.write([]byte(config)), "-dnsserver", listen(tb, ca.answerDNS)))
	ca.await(front.Client(), "https://"+api+"/dir")
	ca.Roots.AppendCertsFromPEM(ca.await(front.Client(), "https://"+management+"/roots/0"))
	block, _ := pem.Decode(ca.await(front.Client(), "https://"+management+"/intermediates/0"))
	if ca.Intermediate, err = x509.ParseCertificate(block.Bytes); err != nil {
		tb.Fatal(err)
	}
	return ca
}

func (ca *CA) write(data []byte) (path string) {
	path = filepath.Join(ca.tb.TempDir(), "file")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		ca.tb.Fatal(err)
	}
	return path
}

func (ca *CA) run(cmd *exec.Cmd) {
	output := &proc.Output{}
	cmd.Stdout, cmd.Stderr = output, output
	cmd.Env = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0"} // nothing at random
	if err := cmd.Start(); err != nil {
		ca.tb.Fatal(err)
	}
	ca.tb.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if ca.tb.Failed() {
			ca.tb.Logf("Pebble wrote:\n%s", output)
		}
	})
}

// await returns the body at a URL once Pebble listens.
func (ca *CA) await(web *http.Client, url string) (body []byte) {
	check.Await(ca.tb, "Pebble starts", func() error {
		response, err := web.Get(url)
		if err != nil {
			return err
		}
		body, err = io.ReadAll(response.Body)
		return errors.Join(err, response.Body.Close())
	})
	return body
}

// startFront starts a proxy in front of Pebble's API, which observes the orders.
func (ca *CA) startFront(api string) *httptest.Server {
	proxy := &httputil.ReverseProxy{
		Rewrite:  func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "https", api },
		ErrorLog: log.New(io.Discard, "", 0), // nodes get killed
	}
	front := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ca.observe(r)
		proxy.ServeHTTP(w, r)
	}))
	front.Config.ErrorLog = proxy.ErrorLog
	front.StartTLS()
	proxy.Transport = front.Client().Transport // Pebble has the same certificate
	ca.tb.Cleanup(front.Close)
	return front
}

func (ca *CA) observe(r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	var signed struct{ Payload string }
	var order struct{ Identifiers []struct{ Value string } }
	json.Unmarshal(body, &signed)
	payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
	json.Unmarshal(payload, &order)
	var stall func(*http.Request)
	ca.mu.Lock()
	for _, id := range order.Identifiers {
		ca.ordered = append(ca.ordered, id.Value)
	}
	if strings.HasPrefix(r.URL.Path, "/chalZ/") {
		stall, ca.stall = ca.stall, nil
	}
	ca.mu.Unlock()
	if stall != nil {
		stall(r)
	}
}

// Ordered returns the name of each order so far.
func (ca *CA) Ordered() []string {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	return slices.Clone(ca.ordered)
}

// Stall never answers the next node that asks for a validation. It returns a function that waits until one has asked.
func (ca *CA) Stall() (await func()) {
	asked, done := context.WithCancel(context.Background())
	ca.mu.Lock()
	defer ca.mu.Unlock()
	ca.stall = func(r *http.Request) {
		done()
		<-r.Context().Done()
	}
	return func() {
		check.AwaitTrue(ca.tb, "a node asks for a validation", func() bool { return asked.Err() != nil })
	}
}

// RetryFailed ends a cluster's waits after failed orders, because Pebble's validations can time out on a busy machine.
func (ca *CA) RetryFailed(n *proc.Node, token string) {
	api, err := client.New(client.Config{Addrs: []string{n.URL}, Token: token})
	if err != nil {
		ca.tb.Fatal(err)
	}
	defer api.Close()
	ctx, cancel := context.WithTimeout(ca.tb.Context(), time.Second)
	defer cancel()
	domains, _ := api.Domains(ctx)
	for _, d := range domains {
		if d.Certificate != nil && d.Certificate.Cause != "" {
			ca.tb.Logf("retrying after %+v", *d.Certificate)
			api.RetryCertificate(ctx, d.Name)
		}
	}
}

// Args returns the flags for all nodes of a cluster whose base URL has this host.
func (ca *CA) Args(host string) []string {
	return []string{"--acme-email", "admin@example.com", "--acme-directory", ca.directory, "--acme-ca", ca.certFile, "--base-url", ca.URL(host)}
}

// NodeArgs returns the flags that put a node behind the balancers. Call it once for each node.
func (ca *CA) NodeArgs(id string) []string {
	return []string{"--https-addr", ca.HTTPS.add(ca.tb, id), "--redirect-addr", ca.HTTP.add(ca.tb, id)}
}

// URL returns the URL of a host at the balancer.
func (ca *CA) URL(host string) string { return "https://" + host + ":" + ca.HTTPS.Port() }

// Client returns a client that trusts the CA, and finds every host at addr. It follows no redirects.
func (ca *CA) Client(addr string) *http.Client {
	return &http.Client{
		Timeout:       check.Patience,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			TLSClientConfig:   &tls.Config{RootCAs: ca.Roots},
			DisableKeepAlives: true,
			ForceAttemptHTTP2: true,
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, addr)
			},
		},
	}
}
