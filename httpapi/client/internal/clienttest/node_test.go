package clienttest

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// startCluster starts nodes that are cheap to open: they have small caches, and disks in memory.
func startCluster(t testing.TB, nodes int, heartbeat time.Duration) *harness.Cluster {
	t.Helper()

	disks := harness.MemDisks{}
	c := harness.Start(t, nodes, func(c *cluster.Config) {
		disks.Tune(c)
		c.CacheBytes = 4 << 20
		c.LinkCacheBytes = 1 << 20
		c.Heartbeat = heartbeat
		c.Election = heartbeat
	})
	c.WaitNewestCommands(t)
	return c
}

// startNode starts n1 as a cluster of its own. The short heartbeat suits real time.
func startNode(t testing.TB) *cluster.Node {
	t.Helper()
	return startCluster(t, 1, 50*time.Millisecond).Node("n1")
}

func serverOf(t testing.TB, node httpapi.Service) http.Handler {
	t.Helper()

	server, err := httpapi.New(httpapi.Config{Service: node, BaseURL: "https://kgs.example", Open: true})
	if err != nil {
		t.Fatal(err)
	}
	return server
}

// listen serves a node on a socket, and returns its URL.
func listen(t testing.TB, node httpapi.Service) string {
	t.Helper()

	listening := httptest.NewServer(serverOf(t, node))
	t.Cleanup(listening.Close)
	return listening.URL + "/"
}

func connect(t *testing.T, node httpapi.Service) *client.Client {
	t.Helper()
	return newClient(t, listen(t, node))
}
