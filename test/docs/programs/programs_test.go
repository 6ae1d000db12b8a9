// Package programs checks that the Go programs in the last release's manual still compile and work.
//
// At a release, copy the programs below from the released manual to testdata. Add the Go names that the manual
// has gained to testdata/names, and empty upgradeSteps. Between releases the copies never change: if the
// changelog asks users to edit their programs, add that edit to upgradeSteps.
//
// Each testdata/*/program.go is an exact copy from 0.15.0. The pages are in its folder docs:
//
//	first    http-api.md
//	pool     guides/keys.md
//	tls      examples/clients.md
//	shop     docs/examples/shop/shop.go
//	client   httpapi/client/example_test.go
//	cluster  cluster/example_test.go
//	httpapi  httpapi/example_test.go
package programs

import (
	"bytes"
	"context"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// runLimit ends a program that hangs.
const runLimit = 2 * time.Minute

func TestTheChangelogHasEachUpgradeStep(t *testing.T) {
	changelog := readFile(t, "../../../docs/CHANGELOG.md")
	for _, step := range upgradeSteps {
		check.NotEqual(t, step.changelog, "")
		check.Contains(t, changelog, step.changelog)
	}
}

func TestTheProgramsOfTheLastReleaseWork(t *testing.T) {
	binary := build(t)
	node := serve(t)
	token := prepare(t, node.String())

	secure := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(node))
	defer secure.Close()

	// The program tls reads these files.
	dir := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	check.NoError(t, os.Mkdir(dir+"/tls", 0o700))
	writeFile(t, dir, "tls/ca.crt", string(ca))
	writeFile(t, dir, "shop.token", token+"\n")

	run := func(ctx context.Context, addr, command string) (stdout, stderr string, err error) {
		ctx, cancel := context.WithTimeout(ctx, runLimit)
		defer cancel()

		var log bytes.Buffer
		cmd := exec.CommandContext(ctx, binary, strings.Fields(command)...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "KGS_ADDR="+addr, "KGS_TOKEN="+token)
		cmd.Stderr = &log
		output, err := cmd.Output()
		return string(output), log.String(), err
	}

	for _, tt := range []struct{ command, addr, want string }{
		{"first", node.Host, `\w{6}\nhttps://s\.example/\w{6}\n`},
		{"pool", node.Host, `(\d+\n){1000}`},
		{"tls", secure.URL, `\d{9}\n`},
		{"shop -vouchers 5 -workers 3", node.Host, `(\S+ order-\w+\n){5}`},
		{"cluster", "", `(a key of 6 characters, seen before: false\n){3}`},
		{"httpapi", "", `https://s\.example/go-doc\n`},
		{"client.CreateLink", node.Host, `https://s\.example/go-doc\n`},
		{"client.Links", node.Host, `tour https://go\.dev/tour/\n`},
		{"client.NewPool", node.String(), `\w{6} <nil>\n`},
		{"client.Redeem", node.Host, `redeemed; uses left: 0\n`},
		{"client.Take", node.Host, `nobody else gets \w{6}\n2 keys returned\n`},
	} {
		t.Run(tt.command, func(t *testing.T) {
			stdout, stderr, err := run(t.Context(), tt.addr, tt.command)
			if err != nil || !regexp.MustCompile("^"+tt.want+"$").MatchString(stdout) {
				t.Errorf("got %q and the error %v, want %s\n%s", stdout, err, tt.want, stderr)
			}
		})
	}

	// This program prints nothing and never ends, so the test ends it once the node has accepted its watch.
	t.Run("client.WatchLinks", func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()

		proxy := httputil.NewSingleHostReverseProxy(node)
		proxy.ModifyResponse = func(response *http.Response) error {
			if strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
				stop()
			}
			return nil
		}
		front := httptest.NewServer(proxy)
		defer front.Close()

		_, stderr, err := run(ctx, front.URL, "client.WatchLinks")
		if ctx.Err() == nil {
			t.Errorf("the program has ended without a watch: %v\n%s", err, stderr)
		}
	})
}

// serve starts a node, and returns the address of its API.
func serve(t *testing.T) *url.URL {
	c := harness.Start(t, 1, func(cfg *cluster.Config) { cfg.Reserved = httpapi.Reserved })
	server := check.Must(httpapi.New(httpapi.Config{Service: c.Node("n1"), BaseURL: "https://s.example", Open: true}))
	listener := check.Must(net.Listen("tcp", "127.0.0.1:0"))

	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(t.Context(), listener); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(serving.Wait)

	return &url.URL{Scheme: "http", Host: listener.Addr().String()}
}

// prepare creates what the manual creates before it runs the programs, and returns a token for them.
func prepare(t *testing.T, addr string) (token string) {
	admin := check.Must(client.New(client.Config{Addrs: []string{addr}, Timeout: runLimit}))
	defer admin.Close()

	for _, space := range []client.NewKeyspace{
		{Name: "orders", Alphabet: "digits", Length: 9},
		{Name: "gifts", Alphabet: "crockford32", Length: 12, Redeemable: true},
		{Name: "vouchers", Alphabet: "crockford32", Length: 16, Redeemable: true},
	} {
		_, err := admin.CreateKeyspace(t.Context(), space)
		check.NoError(t, err)
	}

	_, err := admin.CreateLink(t.Context(), client.NewLink{URL: "https://go.dev/tour/", Alias: "tour", Tags: []string{"go"}})
	check.NoError(t, err)

	created, err := admin.CreateToken(t.Context(), client.NewToken{Role: "write"})
	check.NoError(t, err)
	return created.Text
}
