package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// slowCluster takes as long for each step of a snapshot as one with a large state.
type slowCluster struct {
	*harness.Cluster
	t      *testing.T
	leader string
	logs   map[string]*harness.LogBuffer
	scans  atomic.Int64
}

// startSlowCluster returns a cluster that needs two minutes for a scan, and so long for a restore.
func startSlowCluster(t *testing.T, nodes int, restore time.Duration) *slowCluster {
	// Raft's deadline for a snapshot depends on its size, so a long restore needs some data.
	const linkBytes, linksPerSecond = 8000, 4

	c := &slowCluster{t: t, logs: map[string]*harness.LogBuffer{}}
	disks := harness.MemDisks{}
	c.Cluster = harness.Start(t, nodes, func(cfg *cluster.Config) {
		disks.Tune(cfg)
		cfg.Heartbeat = 3 * time.Second
		cfg.Election = cfg.Heartbeat
		cfg.SnapshotThreshold = 10
		cfg.TrailingLogs = 5
		cfg.CatchUpRate = 1 << 20
		cfg.SlowScans(2*time.Minute, func() { c.scans.Add(1) })
		cfg.ThrottleRestores(linkBytes * linksPerSecond)

		c.logs[cfg.NodeID] = &harness.LogBuffer{}
		cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: c.logs[cfg.NodeID]})
	})
	c.leader = c.WaitLeader()

	for range restore / time.Second * linksPerSecond {
		harness.MustCreate(t, c.Node(c.leader), harness.LinkTo(harness.LongURL(linkBytes)))
	}
	c.writeFor(30 * time.Second)
	return c
}

// writeFor creates a link each second.
func (c *slowCluster) writeFor(d time.Duration) {
	for range d / time.Second {
		harness.MustCreate(c.t, c.Node(c.leader), harness.LinkTo("http://example.com/"))
		time.Sleep(time.Second)
	}
}

// writeUntilHealthy returns the problems that a node's status has shown meanwhile, a line each.
func (c *slowCluster) writeUntilHealthy(asked string, limit time.Duration) string {
	var problems strings.Builder
	for deadline := time.Now().Add(limit); ; {
		c.writeFor(2 * time.Second)
		status, err := c.Node(asked).Status(harness.Patient(c.t))
		check.NoError(c.t, err)

		unhealthy := slices.DeleteFunc(status.Nodes, func(n cluster.NodeStatus) bool { return n.Healthy })
		if len(unhealthy) == 0 {
			return problems.String()
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("after %d scans, %s is not healthy: %s", c.scans.Load(), unhealthy[0].ID, unhealthy[0].Problem)
		}
		for _, n := range unhealthy {
			fmt.Fprintf(&problems, "%s, %s: %s\n", n.ID, n.CatchUp, n.Problem)
		}
	}
}

// checkTransfer checks that a node has needed one snapshot, and that its steps were visible.
func (c *slowCluster) checkTransfer(id, problems string) {
	log, leaderLog := c.logs[id].String(), c.logs[c.leader].String()
	check.Equal(c.t, strings.Count(log, "installed the whole state"), 1)

	for _, step := range []string{"step 1 of 4, measuring", "step 2 of 4, copying", "step 3 of 4, installing"} {
		check.Contains(c.t, problems, id+", running: it is being sent the whole state: "+step)
		check.Contains(c.t, log, `receiving the whole state: progress="`+step)
		check.Contains(c.t, leaderLog, "sending the whole state: peer="+id+` progress="`+step)
	}
	check.Contains(c.t, problems, "installing it, 5")
	check.Contains(c.t, leaderLog, "sent the whole state, and the writes since then: peer="+id)
}

// warnings returns the warnings in the log of a node.
func (c *slowCluster) warnings(id string) string {
	lines := slices.Collect(strings.Lines(c.logs[id].String()))
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, "[WARN]") }), "")
}

func TestP16_NewNodesNeedOneSlowSnapshot(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		restore := 20 * time.Minute
		if testing.Short() {
			restore = 2 * time.Minute
		}
		c := startSlowCluster(t, 1, restore)
		check.Allow(t, restore+5*time.Minute) // a slow machine needs a minute to simulate that

		// The second node gets a later snapshot.
		c.RunJoining("n2", nil)
		c.writeFor(30 * time.Second)
		c.RunJoining("n3", nil)
		problems := c.writeUntilHealthy(c.leader, restore+5*time.Minute)

		for _, id := range []string{"n2", "n3"} {
			c.checkTransfer(id, problems)
			c.WaitRole(t, id, harness.Voter)
			check.Equal(t, c.warnings(id), "")
		}
		check.Equal(t, c.warnings(c.leader), "")
		check.Equal(t, c.scans.Load(), 2)

		c.writeFor(time.Minute)
		if entries := c.Node(c.leader).LogEntries(); entries > 100 {
			t.Errorf("the leader still retains %d entries", entries)
		}
		c.WaitEqual(t)
	})
}

func TestP16_ANodeThatWasAwayNeedsOneSlowSnapshot(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startSlowCluster(t, 3, 2*time.Minute)
		away, other := c.Followers(c.leader)[0], c.Followers(c.leader)[1]

		// The leader does not scan its state for a node that is down.
		c.Stop(away)
		c.writeFor(2 * time.Minute)
		c.TransferTo(t, other)
		c.leader, other = other, c.leader
		c.writeFor(time.Minute)
		check.Equal(t, c.scans.Load(), 0)

		c.Run(away)
		c.checkTransfer(away, c.writeUntilHealthy(other, 6*time.Minute))
		check.Equal(t, c.scans.Load(), 1)
		c.WaitEqual(t)
	})
}

func TestTheRetainedLogIsDeletedWithoutFurtherWrites(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startSlowCluster(t, 1, 0)
		c.RunJoining("n2", nil)
		c.writeFor(90 * time.Second)
		check.NoError(t, c.Node(c.leader).Snapshot())

		time.Sleep(90 * time.Second)
		c.WaitEqual(t)
		if entries := c.Node(c.leader).LogEntries(); entries > 30 {
			t.Errorf("the leader still retains %d entries", entries)
		}
	})
}

func TestAStopDoesNotWaitForAScan(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startSlowCluster(t, 1, 0)
		c.RunJoining("n2", nil)
		c.logs["n2"].Wait(t, "step 1 of 4")
		check.NoError(t, c.Node(c.leader).Close())
	})
}

func TestAStopDoesNotWaitForARestore(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startSlowCluster(t, 1, time.Minute)
		c.RunJoining("n2", nil)
		time.Sleep(2 * time.Minute)
		c.logs["n2"].Wait(t, "step 3 of 4")
		time.Sleep(5 * time.Second)
		check.NoError(t, c.Node("n2").Close())

		// The next start installs the file that has arrived.
		c.Stop("n2")
		c.RunJoining("n2", nil)
		c.WaitEqual(t)
		check.Contains(t, c.logs["n2"].String(), "installing the whole state that arrived before the last stop")
		check.Equal(t, c.scans.Load(), 1)
	})
}
