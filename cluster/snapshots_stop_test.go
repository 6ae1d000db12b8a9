package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// Raft may never complete a snapshot: its main goroutine exits if it cannot store a term. Close waits
// for the task that has asked for one, so that task must not wait for raft.
func TestASnapshotDoesNotHoldUpAStop(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		cfg := Config{
			NodeID:         "n1",
			DataDir:        t.TempDir(),
			ClusterAddr:    "n1:1",
			InitialCluster: map[string]string{"n1": "n1:1"},
			AutoInit:       true,
			Network:        memnet.New().Node("n1"),
		}
		stuck := make(chan struct{})
		cfg.SlowApplies(func() { <-stuck })
		n, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		defer close(stuck)
		<-time.After(5 * time.Second)
		done := make(chan error, 1)
		go func() { done <- n.Snapshot() }()
		synctest.Wait()
		n.stop()
		synctest.Wait()
		if len(done) == 0 {
			t.Error("the node stops, and Snapshot still waits for raft")
		}
	})
}
