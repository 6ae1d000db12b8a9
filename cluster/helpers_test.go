package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// alone is a cluster of one node that leads.
func alone(t testing.TB) *Node {
	t.Helper()
	const addr = "n1:1"
	return openAlone(t, Config{
		NodeID:         "n1",
		DataDir:        t.TempDir(),
		ClusterAddr:    addr,
		InitialCluster: map[string]string{"n1": addr},
		AutoInit:       true,
		Heartbeat:      50 * time.Millisecond,
		Election:       50 * time.Millisecond,
		Network:        memnet.New().Node("n1"),
		Keyspace:       keyspace.Space{Alphabet: keyspace.Base62, Length: 10}, // a fuzzer takes 100 million keys at a time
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

// two returns the nodes of a new cluster, which has issued one key.
func two(t *testing.T, cfg Config) (leader, follower *Node) {
	t.Helper()
	net, nodes := memnet.New(), map[string]*Node{}
	cfg.AutoInit = true
	cfg.InitialCluster = map[string]string{"n1": "n1:1", "n2": "n2:1"}
	for id, addr := range cfg.InitialCluster {
		cfg.NodeID, cfg.DataDir, cfg.ClusterAddr, cfg.Network = id, t.TempDir(), addr, net.Node(id)
		n, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		nodes[id] = n
	}
	if _, err := nodes["n1"].TakeKeys(t.Context(), TakeRequest{Count: 1}); err != nil {
		t.Fatal(err)
	}
	if nodes["n1"].leadership.Serves() {
		return nodes["n1"], nodes["n2"]
	}
	return nodes["n2"], nodes["n1"]
}
