package membership

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// withUpgrader runs a test in a bubble, on a cluster of three that uses command set 2.
func withUpgrader(t *testing.T, test func(*testing.T, *parttest.Cluster, *Upgrader)) {
	check.Bubble(t, func(t *testing.T) {
		c := parttest.FormedCluster(t, 2, "n1", "n2", "n3")
		test(t, c, newUpgrader(c))
	})
}

func newUpgrader(c *parttest.Cluster) *Upgrader {
	return NewUpgrader(UpgraderConfig{
		Commands: fsm.Version,
		Machine:  c.Machine,
		Peers:    c.Peers,
		Log:      hclog.NewNullLogger(),
		Proposer: c.Log,
	})
}

func TestTheVersionFollowsTheOldestMember(t *testing.T) {
	withUpgrader(t, func(t *testing.T, c *parttest.Cluster, u *Upgrader) {
		c.Reconfigure("n3", raft.Server{ID: "n3", Address: "n3:1", Suffrage: raft.Nonvoter}) // it applies commands too
		c.Set("n3", parttest.Node{Commands: 2})
		ended := parttest.Go(t, u.Run)
		for _, step := range []struct {
			n3   parttest.Node
			want uint32
		}{
			{parttest.Node{Commands: 2}, 2},
			{parttest.Node{Down: true}, 2}, // it may return with its old version
			{parttest.Node{Commands: 4}, 4},
			{parttest.Node{Commands: fsm.Version + 1}, fsm.Version},
		} {
			c.Set("n3", step.n3)
			time.Sleep(upgradeTick * 5 / 2)
			if got := c.Machine.Version(); got != step.want || ended() != (got == fsm.Version) {
				t.Fatalf("with %+v, the version is %d, want %d; Run has ended: %t", step.n3, got, step.want, ended())
			}
		}
	})
}

// Another task has asked n2 just before its downgrade. At no time did all members know the new version.
func TestTheVersionIsNotRaisedOnAnOldAnswer(t *testing.T) {
	withUpgrader(t, func(t *testing.T, c *parttest.Cluster, u *Upgrader) {
		c.Set("n3", parttest.Node{Commands: 2})
		parttest.Go(t, u.Run)
		time.Sleep(upgradeTick * 9 / 10)
		c.Peers.Ask(t.Context(), c.Servers()[1])
		c.Set("n2", parttest.Node{Commands: 2})
		c.Set("n3", parttest.Node{})
		time.Sleep(3 * upgradeTick)
		if got := c.Machine.Version(); got != 2 {
			t.Errorf("the version is %d, and n2 knows 2; want 2", got)
		}
	})
}

type heartbeats struct {
	Raft // only VerifyLeader is called
	send func()
}

func (h heartbeats) VerifyLeader() raft.Future {
	h.send()
	return committed{}
}

func TestExtraHeartbeatsEndWithVersion3(t *testing.T) {
	withUpgrader(t, func(t *testing.T, c *parttest.Cluster, u *Upgrader) {
		beats := 0
		u.cfg.Futures = await.NewFutures()
		u.cfg.Raft = heartbeats{send: func() {
			if beats++; beats == 5 {
				c.Must(&pb.Command{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: 3}}})
			}
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		u.HeartbeatOlderNodes(ctx)
		if beats != 5 {
			t.Errorf("%d heartbeats, want 5", beats)
		}
	})
}
