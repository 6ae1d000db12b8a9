// Package proc runs kgs like a user does: the built binary, one process per node, real sockets on loopback
// and real files. Tests and benchmarks use it.
package proc

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// Binary returns the path of kgs: KGS_TEST_BINARY if that is set, as in make test-real. Otherwise it builds cmd/kgs,
// once per test process.
func Binary(tb testing.TB) string {
	tb.Helper()
	if built := os.Getenv("KGS_TEST_BINARY"); built != "" {
		return built
	}
	binary.once.Do(func() {
		dir, err := os.MkdirTemp("", "kgs-bin-")
		if err != nil {
			binary.err = err
			return
		}
		binary.path = filepath.Join(dir, "kgs")
		out, err := exec.Command("go", "build", stripped, "-o", binary.path, "github.com/kgs-cluster/kgs/cmd/kgs").CombinedOutput()
		if err != nil {
			binary.err = fmt.Errorf("%w\n%s", err, out)
		}
	})
	if binary.err != nil {
		tb.Fatalf("build kgs: %v", binary.err)
	}
	return binary.path
}

// stripped leaves out the debug information, as make build does. Writing it takes most of the time of a link.
const stripped = "-ldflags=-s -w"

var binary struct {
	once sync.Once
	path string
	err  error
}

// Clean deletes the binaries that Binary and BinaryOf have built. Call it at the end of TestMain.
func Clean() {
	if binary.path != "" {
		os.RemoveAll(filepath.Dir(binary.path))
	}
	for _, b := range olderBuilds.Range {
		os.RemoveAll(b.(*olderBuild).dir)
	}
}

// web has a timeout, because nodes may be frozen, and never uses a proxy.
var web = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{}}

// Cluster is a set of kgs processes, which end with the test.
type Cluster struct {
	tb     testing.TB
	layout Layout
	web    *http.Client
	stalls *Stalls // nil until WatchStalls
	Nodes  []*Node
	Dir    string
	Token  string // Leader sends it; "" if there is none
}

// Layout describes a cluster that is more than some nodes on loopback.
type Layout struct {
	Nodes int
	Dir   string   // parent of the data directories; "" means a temporary one
	Args  []string // added to every node's command line
	TLS   bool     // use TLS between nodes and for clients
	Names []string // further hosts in all certificates
	Debug bool     // nodes on loopback serve profiles
	// Uninitialized leaves out --auto-init. Start then waits only until each node has joined the cluster.
	Uninitialized bool
	// DefaultAuth leaves out --auth local, which a node otherwise gets if its arguments do not say who needs a token.
	DefaultAuth bool
	// Untrusted leaves out --insecure, with which nodes on loopback admit members although they have no TLS.
	Untrusted bool
	// Binary is used by the initial members; "" means the one built from this tree. Join uses the
	// latter.
	Binary string
	// Prefix is a command that runs the command line of each node on loopback.
	Prefix []string
	// Host returns the machine of a node. If it is nil, all nodes run on loopback.
	Host func(id string) Host
	// ArgsOf returns further arguments for one node. It may be nil.
	ArgsOf func(id string) []string
	// Advertise returns the address at which others reach the cluster port of an initial member, such as that of a
	// relay. It may be nil.
	Advertise func(addr string) string
}

// Host is a machine on which one node runs.
type Host struct {
	IP     string
	Prefix []string // command that runs the node's command line there
	Port   int      // of the HTTP front end, and the cluster port is the next; 0 means 8080 and 9080
}

// Ports of a node that has a machine of its own.
const (
	httpPort    = 8080
	clusterPort = 9080
)

// Start starts a cluster of n nodes and waits until all are ready. args are added to
// every node's command line.
func Start(tb testing.TB, n int, args ...string) *Cluster {
	tb.Helper()
	return Layout{Nodes: n, Args: args}.Start(tb)
}

// Start starts the cluster and waits until all nodes are ready. If it requires tokens, call AwaitToken next.
func (l Layout) Start(tb testing.TB) *Cluster {
	tb.Helper()
	c := &Cluster{tb: tb, layout: l, web: web, Dir: l.Dir}
	if c.Dir == "" {
		c.Dir = tb.TempDir()
	}
	ids := make([]string, l.Nodes)
	for i := range ids {
		ids[i] = fmt.Sprintf("n%d", i+1)
	}
	if l.TLS {
		c.Certify(ids...)
		c.web = &http.Client{Timeout: web.Timeout, Transport: &http.Transport{TLSClientConfig: c.Trust()}}
	}
	c.place(ids)
	var initial []string
	for _, node := range c.Nodes {
		addr := node.Addr
		if l.Advertise != nil {
			addr = l.Advertise(addr)
			node.Args = []string{"--cluster-advertise", addr}
		}
		initial = append(initial, node.ID+"="+addr)
	}
	var autoInit []string
	if !l.Uninitialized && helpHas(tb, l.Binary, "--auto-init") { // releases before 0.14.0 need no flag
		autoInit = []string{"--auto-init"}
	}
	for _, node := range c.Nodes {
		node.Args = slices.Concat([]string{"--initial-cluster", strings.Join(initial, ",")}, node.Args, autoInit, l.argsOf(node.ID))
		node.Binary = l.Binary
		node.Start()
	}
	for _, node := range c.Nodes {
		if l.Uninitialized {
			node.WaitUninitialized()
		} else {
			node.WaitReady(check.Patience)
		}
	}
	c.awaitCommands()
	return c
}

// helpHas reports whether 'kgs serve --help' of a build contains a text, such as a flag that older releases lack.
// "" is the build of this tree, which has everything.
func helpHas(tb testing.TB, binary, text string) bool {
	tb.Helper()
	if binary == "" {
		return true
	}

	help, err := exec.Command(binary, "serve", "--help").CombinedOutput()
	if err != nil {
		tb.Fatalf("%s serve --help: %v\n%s", binary, err, help)
	}
	return strings.Contains(string(help), text)
}

func (l Layout) argsOf(id string) []string {
	if l.ArgsOf == nil {
		return l.Args
	}
	return slices.Concat(l.Args, l.ArgsOf(id))
}

// Join starts another node, which joins the cluster.
func (c *Cluster) Join(id string) *Node {
	c.tb.Helper()
	return c.JoinWith(id, "")
}

// JoinWith is Join for another build of kgs.
func (c *Cluster) JoinWith(id, binary string) *Node {
	c.tb.Helper()
	var members []string
	for _, n := range c.Nodes {
		members = append(members, n.Addr)
	}
	if c.layout.TLS {
		c.Certify(id)
	}
	c.place([]string{id})
	node := c.Nodes[len(c.Nodes)-1]
	node.Args = append([]string{"--join", strings.Join(members, ",")}, c.layout.argsOf(id)...)
	node.Binary = binary
	node.Start()
	return node
}

// Forget removes a node that has left the cluster and exited.
func (c *Cluster) Forget(node *Node) {
	c.Nodes = slices.DeleteFunc(c.Nodes, func(n *Node) bool { return n == node })
}

// place adds nodes and chooses their addresses. It does not start them.
func (c *Cluster) place(ids []string) {
	c.tb.Helper()
	var free []int
	if c.layout.Host == nil {
		free = ports.Free(c.tb, 3*len(ids))
	}
	scheme := "http"
	if c.layout.TLS {
		scheme = "https"
	}
	for i, id := range ids {
		host, web, peer := Host{IP: "127.0.0.1", Prefix: c.layout.Prefix}, httpPort, clusterPort
		debug := ""
		if c.layout.Host != nil {
			host = c.layout.Host(id)
			if host.Port != 0 {
				web, peer = host.Port, host.Port+1
			}
		} else {
			web, peer = free[3*i], free[3*i+1]
			if c.layout.Debug {
				debug = fmt.Sprintf("%s:%d", host.IP, free[3*i+2])
			}
		}
		c.Nodes = append(c.Nodes, &Node{
			cluster:   c,
			ID:        id,
			IP:        host.IP,
			prefix:    host.Prefix,
			Dir:       filepath.Join(c.Dir, id),
			Output:    &Output{},
			URL:       fmt.Sprintf("%s://%s:%d", scheme, host.IP, web),
			Addr:      fmt.Sprintf("%s:%d", host.IP, peer),
			DebugAddr: debug,
		})
		c.stalls.add(c.Nodes[len(c.Nodes)-1])
	}
}

// AwaitToken waits until a leader has created the first admin token, and sets Token.
func (c *Cluster) AwaitToken() {
	c.tb.Helper()
	check.Until(c.tb, 3*time.Minute, func() (bool, string) {
		for _, n := range c.Nodes {
			if data, err := os.ReadFile(filepath.Join(n.Dir, "admin.token")); err == nil {
				c.Token = strings.TrimSpace(string(data))
			}
		}
		return c.Token != "", "no admin token"
	})
	c.awaitCommands()
}

// URLs returns the addresses of the HTTP front ends.
func (c *Cluster) URLs() []string {
	urls := make([]string, len(c.Nodes))
	for i, node := range c.Nodes {
		urls[i] = node.URL
	}
	return urls
}
