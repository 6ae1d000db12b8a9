package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/test/check"
	"github.com/kgs-cluster/kgs/test/memnet"
)

// alone is a cluster of one node that leads.
func alone(t testing.TB) *Node {
	t.Helper()
	const addr = "n1:1"
	return openAlone(t, Config{
		NodeID: "n1", DataDir: t.TempDir(), ClusterAddr: addr, InitialCluster: map[string]string{"n1": addr},
		Heartbeat: 50 * time.Millisecond, Election: 50 * time.Millisecond, Network: memnet.New().Node("n1"),
		Keyspace: keyspace.Space{Alphabet: keyspace.Base62, Length: 10}, // a fuzzer takes 100 million keys at a time
	})
}

// openAlone opens the only node of a cluster and waits until it has keys and uses its newest commands.
func openAlone(t testing.TB, cfg Config) *Node {
	t.Helper()
	n, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if _, err := n.TakeKeys(ctx, TakeRequest{Count: 1}); err != nil {
		t.Fatal(err)
	}
	check.AwaitTrue(t, "the version is raised", func() bool { return n.machine.Version() >= n.cfg.commands })
	return n
}
