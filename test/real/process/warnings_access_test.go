package process

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// restartAdding restarts a node with further flags, which override earlier ones.
func restartAdding(n *proc.Node, flags ...string) {
	n.Stop()
	n.Args = append(n.Args, flags...)
	n.Start()
	n.WaitReady(patience)
}

func TestP13_WarningAboutAForgottenNode(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3)
	n1, n3 := c.Nodes[0], c.Nodes[2]
	token, err := newOnCall(t, c, n1, "").api.CreateToken(t.Context(), client.NewToken{Role: "admin"})
	check.NoError(t, err)
	admin := newOnCall(t, c, n1, token.Text)
	admin.seesNothing()

	for _, n := range c.Nodes[:2] {
		restartAdding(n, "--auth", "on")
	}
	for _, n := range c.Nodes {
		newOnCall(t, c, n, token.Text).sees("KgsNodeOpen", n3.ID)
	}

	restartAdding(n3, "--auth", "on")
	admin.seesNothing()

	// Once the cluster requires tokens, a node does so without the flag.
	proc.Until(t, patience, func() (bool, string) {
		logs := n1.Output.String() + c.Nodes[1].Output.String() + n3.Output.String()
		return strings.Contains(logs, "the cluster now requires tokens"), logs
	})
	restartAdding(n3, "--auth", "off")
	admin.seesNothing()
}

func TestP13_WarningAboutAnExposedNode(t *testing.T) {
	t.Parallel()
	c := proc.Layout{Nodes: 1, TLS: true, Args: []string{"--auth", "off"}}.Start(t)
	n1 := c.Nodes[0]
	admin := newOnCall(t, c, n1, "")

	// kgs trusts only the spelling "localhost". So this address counts as exposed, but stays on loopback.
	restartAdding(n1, "--http-addr", "LOCALHOST"+n1.URL[strings.LastIndex(n1.URL, ":"):])
	admin.pastes(admin.sees("KgsNodeOpen", n1.ID))

	restartAdding(n1, "--insecure")
	admin.seesNothing()
}

func TestP13_WarningAboutATokenThatEnds(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	c := proc.Start(t, 1)
	n1 := c.Nodes[0]
	tokens := formInThePast(t, n1, 29*day,
		&pb.CreateToken{Role: pb.Role_ADMIN},
		&pb.CreateToken{Role: pb.Role_KEYS, Name: "shop", Ttl: (30 * day).Milliseconds()})
	admin := newOnCall(t, c, n1, tokens[0])
	admin.seesNothing() // nobody needs a token yet

	restartAdding(n1, "--auth", "on")
	ends := admin.sees("KgsTokenEnds", "")
	check.Contains(t, ends.Message, `"shop"`)
	admin.pastes(ends)

	shop := newOnCall(t, c, n1, tokens[1])
	check.Equal(t, strings.Count(shop.sees("KgsTokenEnds", "").Message, "shop"), 0)

	admin.env.kgs(t, "token", "create", "--role", "read", "--name", "guest", "--ttl", "1d")
	admin.env.kgs(t, "token", "create", "--role", "keys", "--name", "shop", "--ttl", "30d")
	admin.seesNothing()
}

// formInThePast restarts a single node with a new cluster whose tokens have an age, and returns their
// texts. A process cannot have a clock of its own, so the node first runs inside the test.
func formInThePast(t *testing.T, n *proc.Node, age time.Duration, requests ...*pb.CreateToken) (texts []string) {
	t.Helper()
	n.Kill()
	check.NoError(t, os.RemoveAll(n.Dir))

	node, err := cluster.Open(cluster.Config{
		NodeID:         n.ID,
		DataDir:        n.Dir,
		ClusterAddr:    n.Addr,
		HTTPAdvertise:  n.URL,
		InitialCluster: map[string]string{n.ID: n.Addr},
		AutoInit:       true,
		Reserved:       httpapi.Reserved,
		Now:            func() time.Time { return time.Now().Add(-age) },
	})
	check.NoError(t, err)
	t.Cleanup(func() { node.Close() })

	for _, request := range requests {
		var created cluster.CreatedToken
		check.Await(t, "the token is created", func() (err error) {
			created, err = node.CreateToken(t.Context(), request)
			return err
		})
		texts = append(texts, created.Text)
	}

	check.NoError(t, node.Close())
	n.Start()
	return texts
}
