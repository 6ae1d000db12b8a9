package process

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
	"github.com/kgs-cluster/kgs/test/support/proc/releases"
)

// An admin upgrades a cluster whose previous upgrade has missed n3. So the cluster runs the last release, but
// still uses a command set with which this build does not serve.
func TestAnUpgradeAfterAnUnfinishedOne(t *testing.T) {
	if testing.Short() {
		t.Skip("builds other binaries")
	}
	t.Parallel()

	all := releases.All(t)
	last := proc.BinaryOf(t, all[len(all)-1].Commit)
	beforeLast := proc.BinaryOf(t, all[len(all)-2].Commit)

	c := proc.Layout{Nodes: 3, Binary: beforeLast}.Start(t)
	n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	plainAPI{t: t, url: n1.URL}.must("POST /v1/links", `{"url": "https://example.org/", "alias": "before"}`)
	if clusterStatusAt(t, n1).Commands >= cmdset.Oldest {
		t.Skip("the last two releases have the same command set")
	}

	restart := func(node *proc.Node, binary string) {
		if node.Running() {
			node.Stop()
		}
		node.Binary = binary
		node.Start()
	}
	for _, node := range []*proc.Node{n1, n2} {
		restart(node, last)
		node.WaitReady(patience)
	}

	// While n3 runs, this build exits with advice, and n1 can go back.
	restart(n1, "")
	check.Greater(t, n1.WaitExit(patience), 0)
	check.Contains(t, n1.Output.String(), "n3 "+tooOld)
	restart(n1, last)
	n1.WaitReady(patience)

	// Without n3, an upgraded node either leads and serves, or says what it waits for.
	n3.Stop()
	restart(n1, "")
	proc.Until(t, patience, func() (bool, string) {
		status, answer, err := plainAPI{t: t, url: n1.URL}.send("GET /readyz?verbose", "")
		said := fmt.Sprintf("%d %s %v", status, answer, err)
		return status == http.StatusOK || strings.Contains(said, "upgrade all that run"), said
	})

	// Once both run this build, they serve.
	restart(n2, "")
	n1.WaitReady(patience)
	n2.WaitReady(patience)
	check.Equal(t, clusterStatusAt(t, n1).Commands, cmdset.Oldest)
	plainAPI{t: t, url: n2.URL}.must("POST /v1/links", `{"url": "https://example.org/", "alias": "after"}`)

	// n3 skips the last release.
	restart(n3, "")
	n3.WaitReady(patience)
	proc.Until(t, patience, func() (bool, string) {
		return clusterStatusAt(t, n3).Commands == fsm.Version, "the cluster has not switched"
	})
	plainAPI{t: t, url: n3.URL}.must("GET /v1/links/before", "")
	plainAPI{t: t, url: n3.URL}.must("GET /v1/links/after", "")
}
