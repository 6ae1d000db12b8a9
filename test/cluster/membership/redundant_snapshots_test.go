package membership

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// In these histories, n1 is sent a snapshot from the time of three voters when it already has the
// entries that make them five. If it went back to that list, it could lead with the vote of n2 alone.

func growToFiveVoters(t *testing.T, c *harness.Cluster) {
	t.Helper()
	for _, id := range []string{"n4", "n5"} {
		c.RunJoining(id, nil)
		c.WaitRole(t, id, harness.Voter)
	}
}

// checkTwoOfFiveElectNobody needs a leader other than n1 and n2.
func checkTwoOfFiveElectNobody(t *testing.T, c *harness.Cluster) {
	t.Helper()
	c.Split([]string{"n1", "n2"}, []string{"n3", "n4", "n5"})
	c.CheckNeverLeads(t, "n1", "n2")
}

// Raft goes back by one entry for each append that a full disk refuses, until it needs its snapshot.
// The leader has just started, so it knows of no committed entry.
func TestP1_AFullDiskGetsNoSnapshotFromInsideItsLog(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := &harness.SizedDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.RareHeartbeats(cfg)
			harness.ManualSnapshots(cfg)
			cfg.TrailingLogs = 10
			cfg.Disk = disks.Of(cfg.NodeID)
		})

		// The logs of n4 and n5 begin after a snapshot.
		n3 := c.TransferTo(t, "n3")
		harness.MustCreateMany(t, n3, 20)
		check.Await(t, "a snapshot", n3.Snapshot)
		growToFiveVoters(t, c)
		n4 := c.TransferTo(t, "n4")
		c.CheckWrites(t)

		// n1, n4 and n5 elect a leader, but commit nothing.
		disks.Fill(harness.DiskCompletelyFull, "n1")
		harness.WaitDiskFull(t, c.Node("n1"), true)
		harness.MustCreateMany(t, n4, 1)
		for _, id := range []string{"n2", "n3", "n5", "n4"} {
			c.Stop(id)
		}
		c.Restart("n4")
		c.Restart("n5")
		time.Sleep(2 * time.Minute)

		disks.Fill(harness.DiskRoomy, "n1")
		time.Sleep(30 * time.Second)
		c.Restart("n2")
		c.Restart("n3")
		c.WaitReady(t)
		c.TransferTo(t, "n4")
		checkTwoOfFiveElectNobody(t, c)
	})
}

func TestP1_ALateSnapshotIsNotInstalled(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		jam := &snapshotJam{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.RareHeartbeats(cfg)
			harness.ManualSnapshots(cfg)
			cfg.Network = jammedNetwork{cfg.Network, jam}
		})
		n3 := c.TransferTo(t, "n3")
		c.Stop("n1")
		harness.MustCreateMany(t, n3, 20)
		check.Await(t, "a snapshot", n3.Snapshot)

		// The leader's first attempt gets stuck, and its second one succeeds. Both have the same state,
		// because the leader has finished counting the issued keys.
		time.Sleep(10 * time.Second)
		c.Restart("n1")
		check.AwaitTrue(t, "the first attempt", func() bool { return jam.conn.Load() != nil })
		c.WaitReady(t)
		growToFiveVoters(t, c)
		c.CheckWrites(t)

		// The leader must have no chance to correct the list.
		check.NoError(t, jam.clear())
		time.Sleep(10 * time.Millisecond)
		checkTwoOfFiveElectNobody(t, c)
		check.Equal(t, countMembers(t, c.Node("n1")), 5)
	})
}

// snapshotJam holds up the first snapshot on a network. Like a kernel, it keeps the bytes even after the
// sender has closed the connection.
type snapshotJam struct {
	conn atomic.Pointer[jammedConn]

	mu   sync.Mutex
	held []byte
}

// clear delivers the snapshot.
func (j *snapshotJam) clear() error {
	j.mu.Lock()
	defer j.mu.Unlock()

	conn := j.conn.Load().Conn
	if err := conn.SetWriteDeadline(time.Time{}); err != nil {
		return err
	}
	_, err := conn.Write(j.held)
	return err
}

type jammedNetwork struct {
	cluster.Network
	jam *snapshotJam
}

func (n jammedNetwork) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := n.Network.Dial(addr, timeout)
	if err != nil {
		return nil, err
	}
	return &jammedConn{conn, n.jam}, nil
}

type jammedConn struct {
	net.Conn
	jam *snapshotJam
}

func (c *jammedConn) Write(p []byte) (int, error) {
	// Raft's request with a snapshot begins with a 2, and is longer than any other write that does.
	if len(p) > 100 && p[0] == 2 {
		c.jam.conn.CompareAndSwap(nil, c)
	}
	if c.jam.conn.Load() != c {
		return c.Conn.Write(p)
	}

	c.jam.mu.Lock()
	defer c.jam.mu.Unlock()
	c.jam.held = append(c.jam.held, p...)
	return len(p), nil
}

func (c *jammedConn) Close() error {
	if c.jam.conn.Load() == c {
		return c.SetReadDeadline(time.Now())
	}
	return c.Conn.Close()
}
