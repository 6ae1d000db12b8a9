package bench

import (
	"fmt"
	"os"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// restoreIntoNewCluster follows "All nodes are lost" in docs/recovery.md. Clients stay stopped until the end of
// those steps, so the row has no latencies.
func (l *large) restoreIntoNewCluster() {
	const what = "Restore into a new cluster"
	l.loseAllNodes()
	l.startUninitialized()

	peakDisk := l.watchDisks()
	meter := startCPUMeter(pidsOf(l.kgs())...)
	began := time.Now()
	l.command("snapshot", "restore", l.backup, "--yes")
	restored := time.Since(began)
	l.awaitSums()

	fmt.Printf("| %s | %s | %s | | | | | %s | %s |\n",
		what, figure(time.Since(began).Seconds()), figure(meter.used().Seconds()), figure(l.peakMemory()), figure(peakDisk()))
	l.remark("In the new cluster, `kgs snapshot restore` took %s s. The rest of its row is the time until all lists answered.", figure(restored.Seconds()))

	// After the last step, the cluster must accept new links again.
	l.command("keyspace", "confirm", "--yes")
	_, err := l.api.CreateLink(l.ctx, client.NewLink{URL: l.trackingURL()})
	l.must(err)

	l.check(what)
}

func (l *large) loseAllNodes() {
	for _, node := range l.kgs().Nodes {
		node.Kill()
		l.must(os.RemoveAll(node.Dir))
	}
	flushDisks()
}

// startUninitialized replaces the cluster with three empty nodes that wait for a restore.
func (l *large) startUninitialized() {
	layout := largeLayout(l.t.TempDir())
	layout.Nodes = 3
	layout.Uninitialized = true
	cluster := layout.Start(l.t)
	for _, node := range cluster.Nodes {
		node.Output.KeepAll()
	}

	l.kgs = func() *proc.Cluster { return cluster }
	l.api = l.client(cluster.URLs())
}
