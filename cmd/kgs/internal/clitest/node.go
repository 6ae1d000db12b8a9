package clitest

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// ServeArgs returns the arguments for a cluster with one node.
func ServeArgs(t *testing.T, dir string, more ...string) []string {
	addr := ports.Reserve(t)
	return append([]string{
		"serve", "--node-id", "n1", "--data-dir", dir,
		"--http-addr", ports.Reserve(t), "--cluster-addr", addr, "--initial-cluster", "n1=" + addr,
		"--heartbeat", "20ms", // the node waits this long before it elects itself
		"--buffer-min", "1000",
		"--auto-init",
	}, more...)
}

// Node is a running 'kgs serve'.
type Node struct {
	URL         string
	Stdout, Log Buffer
	// Stop stops the node and checks its exit code. The end of the test does that too.
	Stop func()

	t *testing.T
}

// Start starts a node, and does not wait for it. args must contain --http-addr.
func (p Program) Start(t *testing.T, args []string) *Node {
	n := &Node{URL: "http://" + args[slices.Index(args, "--http-addr")+1], t: t}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan int, 1)
	go func() { ended <- p.RunIO(ctx, args, nil, &n.Stdout, &n.Log) }()
	n.Stop = sync.OnceFunc(func() {
		http.DefaultClient.CloseIdleConnections() // the node would wait a second for them
		stop()
		if code := <-ended; code != cli.ExitOK || t.Failed() {
			t.Errorf("the node at %s has ended with exit code %d\n%s", n.URL, code, &n.Log)
		}
	})

	t.Cleanup(n.Stop)
	return n
}

// Serve starts a node and waits until it is ready.
func (p Program) Serve(t *testing.T, args []string) *Node {
	t.Helper()
	n := p.Start(t, args)
	n.AwaitReady()
	return n
}

// AwaitReady waits until the node is ready.
func (n *Node) AwaitReady() {
	n.t.Helper()
	check.AwaitTrue(n.t, "the node is ready", func() bool {
		return remote.CheckReady(n.t.Context(), http.DefaultClient, n.URL, remote.ProbeTimeout) == nil
	})
}

// AwaitNewestCommands waits until the cluster uses the newest command set. A new cluster is
// ready before that if a node has answered late.
func (n *Node) AwaitNewestCommands() {
	n.t.Helper()
	c := NewClient(n.t, n.URL)
	check.AwaitTrue(n.t, "the cluster uses the newest commands", func() bool {
		status, err := c.ClusterStatus(n.t.Context())
		return err == nil && len(status.Nodes) > 0 && status.Commands == status.Nodes[0].Commands
	})
}

// NewClient returns a client that is closed when the test ends.
func NewClient(t *testing.T, url string) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{Addrs: []string{url}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}
