package process

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
	"github.com/kgs-cluster/kgs/test/support/proc/releases"
)

// An admin makes every mistake of an upgrade that needs a full stop. Each gets a message, and loses nothing.
func TestMistakesOfAnUpgradeWithAFullStop(t *testing.T) {
	if testing.Short() {
		t.Skip("builds other binaries")
	}
	t.Parallel()

	// What the old node logs if it starts after the upgrade. The handshake gives 0.4.0 away, but only the
	// status gives 0.13.0 away.
	lateAdvice := map[string]string{"0.4.0": tooOld, "0.13.0": "upgrade this node"}
	for _, release := range releases.All(t) {
		if advice, ok := lateAdvice[release.Name]; ok {
			t.Run(release.Name, func(t *testing.T) { makeUpgradeMistakes(t, proc.BinaryOf(t, release.Commit), advice) })
		}
	}
}

const tooOld = "runs a release before 0.15.0"

func makeUpgradeMistakes(t *testing.T, old, lateAdvice string) {
	c := proc.Layout{Nodes: 3, Binary: old}.Start(t)
	n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	var aliases []string
	create := func(node *proc.Node, alias string) {
		plainAPI{t: t, url: node.URL}.must("POST /v1/links", fmt.Sprintf(`{"url": "https://example.org/", "alias": %q}`, alias))
		aliases = append(aliases, alias)
	}
	wantRefused := func(node *proc.Node) {
		t.Helper()
		check.Greater(t, node.WaitExit(patience), 0)
		check.Contains(t, node.Output.String(), tooOld, "stop all nodes")
		check.False(t, strings.Contains(node.Output.String(), "serve: refused the connection"), "the message blames a peer without a name")
	}
	create(n1, "before")

	// A new node is told to join. The old cluster gains no member.
	joiner := c.Join("n4")
	wantRefused(joiner)
	c.Forget(joiner)
	check.Equal(t, len(clusterStatusAt(t, n1).Nodes), 3)

	// The admin tries a rolling upgrade, and goes back.
	n1.Stop()
	n1.Binary = ""
	n1.Start()
	wantRefused(n1)
	n1.Binary = old
	startAll(n1)
	create(n1, "rolled-back")

	// A node is told to rejoin with the new release. It keeps its vote and its data.
	n1.Stop()
	_, err := cluster.RequestRejoin(cluster.Config{DataDir: n1.Dir})
	check.NoError(t, err)
	n1.Binary = ""
	n1.Start()
	wantRefused(n1)
	check.False(t, strings.Contains(n1.Output.String(), "has replaced this node"), "the old cluster has replaced n1")
	_, request, _ := strings.Cut(n1.Output.String(), "with the data that it has, delete ")
	request, _, _ = strings.Cut(request, "\n")
	check.NoError(t, os.Remove(request))
	n1.Binary = old
	startAll(n1)

	// After a full stop, one node serves nothing, not even from its own state. A majority serves.
	for _, node := range c.Nodes {
		node.Stop()
	}
	n1.Binary = ""
	n1.Start()
	proc.Until(t, patience, func() (bool, string) {
		status, answer, err := plainAPI{t: t, url: n1.URL}.send("GET /v1/links/before?consistency=local", "")
		check.True(t, err != nil || status == http.StatusServiceUnavailable, fmt.Sprintf("the answer %d %s is a 503", status, answer))
		return err == nil, fmt.Sprint(err)
	})
	n2.Binary = ""
	startAll(n2)
	n1.WaitReady(patience)
	check.Equal(t, clusterStatusAt(t, n1).Commands, cmdset.Oldest)
	create(n1, "upgraded")

	// The last node starts with the old release.
	logged := len(n3.Output.String())
	n3.Start()
	proc.Until(t, patience, func() (bool, string) {
		said := n3.Output.String()[logged:]
		return strings.Contains(said, lateAdvice), said
	})
	create(n2, "beside-an-old-node")

	if n3.Running() {
		n3.Kill()
	}
	n3.Binary = ""
	startAll(n3)
	proc.Until(t, patience, func() (bool, string) {
		return clusterStatusAt(t, n3).Commands == fsm.Version, "the cluster has not switched"
	})
	for _, alias := range aliases {
		plainAPI{t: t, url: n3.URL}.must("GET /v1/links/"+alias, "")
	}
}

// clusterOutline is the part of a cluster's status that every release sends.
type clusterOutline struct {
	Commands uint32
	Nodes    []struct{ ID string }
}

func clusterStatusAt(t *testing.T, node *proc.Node) clusterOutline {
	return decodeAnswer[clusterOutline](plainAPI{t: t, url: node.URL}.must("GET /v1/cluster", ""))
}
