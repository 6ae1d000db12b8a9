package browser

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// The page says what an empty cluster waits for, and works without a reload once an admin has acted.
func TestUninitializedCluster(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	node := proc.Layout{Nodes: 1, Uninitialized: true}.Start(t).Nodes[0]

	p := open(t, 360, node.URL+"/#links")
	p.shows("#health[data-state=bad]", "Not initialized")
	p.shows("#banner", "run kgs snapshot restore. Only if it is new, run kgs cluster init.")
	p.shows("#main", "This works once an admin has restored a backup")
	p.accessible("not-initialized")

	command(t, node, "", "cluster", "init", "--timeout", "1m")
	p.shows("#health[data-state=good]", "Healthy")
	p.until(`document.querySelector("#banner").hidden && !$("#main").innerText.includes("This works once")`)
	p.quiet("status of 503")
}
