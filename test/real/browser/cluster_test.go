package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// A user moves the leadership, and sees the leader die and another node take over. Then the majority is lost, and
// the node that serves the page goes down and comes back.
func TestCluster(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	c := proc.Start(t, 3)
	own := c.Leader()
	others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *proc.Node) bool { return n == own })
	leader := others[0]
	p := open(t, 360, own.URL+"/")
	p.shows("#health[data-state=good]", "Healthy")
	p.click("#health")
	p.shows("#verdict", "can lose 1 more node")
	p.choose("[data-node="+leader.ID+"]", "Make leader")
	p.click("dialog .primary")
	// The cluster refuses a transfer if a node stalls for a second, and the next ones for a while.
	p.until(`!document.querySelector("dialog") || $("dialog .fault")?.textContent.includes("leadership") && $("dialog .primary").click()`)
	p.shows("#leads", leader.ID+" leads")

	p.run(`$(".node a").focus()`)
	leader.Kill()
	p.shows(".node[data-state=down]", leader.ID)
	p.shows("#health[data-state=bad]", leader.ID+" is down")
	p.until(fmt.Sprintf(`/^(?!%s)n\d leads$/.test($("#leads").innerText)`, leader.ID))
	next, _, _ := strings.Cut(p.text("#leads"), " ")
	p.shows("#history", next+" was elected leader")
	p.shows("#verdict", leader.ID+" is unhealthy, so one more failure stops all writes")
	p.focused(".node a")
	proc.Until(t, 30*time.Second, func() (bool, string) {
		out, verdict := command(t, own, "", "cluster", "status"), p.text("#verdict")
		return strings.Contains(out, ": "+verdict+"\n"), fmt.Sprintf("the page shows %q, kgs cluster status:\n%s", verdict, out)
	})
	p.accessible("leader-dead")
	p.quiet("status of 50", "409 (Conflict) "+own.URL+"/v1/cluster/transfer")

	command(t, own, "", "links", "create", "https://go.dev/", "--alias", "kept")
	others[1].Kill()
	p.shows("#health", "No majority")
	p.part("links")
	p.shows("#link-list", "/kept")

	p.part("cluster")
	own.Kill()
	p.shows("#banner", "at another node: ")
	p.shows("#health[data-state=bad]", "Reconnecting")
	p.accessible("reconnecting")
	for _, n := range c.Nodes {
		n.Start()
	}
	p.shows("#verdict", "can lose 1 more node")
	p.until(`!$("#banner") && $("#health[data-state=good]")`)
}

// A lost node returns to a recovery that has no changes, so neither stops.
func TestClusterWithTwoSides(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	c := proc.Start(t, 2)
	survivor := c.Nodes[0]
	for _, n := range c.Nodes {
		n.Kill()
	}
	command(t, survivor, "", "cluster", "recover", "--data-dir", survivor.Dir, "--yes")
	for _, n := range c.Nodes {
		n.Start()
	}
	survivor.WaitReady(30 * time.Second)

	p := open(t, 360, survivor.URL+"/")
	p.shows("#health[data-state=bad]", "Cluster is split")
	p.click("#health")
	p.shows(".node .problem", "Another side of this cluster runs on n2 at ")
}
