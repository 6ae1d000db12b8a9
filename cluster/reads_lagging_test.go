package cluster_test

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// startLagging starts three nodes, any of which can be made to apply each batch of
// entries a second late.
func startLagging(t *testing.T) (c *harness.Cluster, lag func(id string)) {
	t.Helper()
	var late atomic.Value
	late.Store("")
	c = harness.Start(t, 3, func(cfg *cluster.Config) {
		id := cfg.NodeID
		cfg.SlowApplies(func() {
			if late.Load() == id {
				<-time.After(time.Second)
			}
		})
	})
	return c, func(id string) { late.Store(id) }
}

// A link that was deleted by mistake is brought back from a backup. A node that lags
// must not say that it is gone.
func TestARestoredLinkIsNotDeletedAnywhere(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, lag := startLagging(t)
		leader := c.Node(c.WaitLeader())
		follower := c.Node(c.Followers(leader.ID())[0])
		create := &pb.CreateLink{Alias: "price-list", Link: &pb.Link{Url: "http://example.com/"}}
		if o := leader.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: create}})[0]; o.Err != nil {
			t.Fatal(o.Err)
		}
		var backup bytes.Buffer
		if err := leader.Backup(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		if o := harness.Delete(t.Context(), follower, "price-list"); o.Err != nil {
			t.Fatal(o.Err)
		}
		lag(follower.ID())
		if _, err := leader.RestoreBackup(t.Context(), &backup, cluster.RestoreRequest{}); err != nil {
			t.Fatal(err)
		}
		if _, err := follower.Machine().Link("price-list"); err == nil {
			t.Fatal("the follower has the restore already: this test shows nothing")
		}
		want := "http://example.com/"
		if _, link, err := follower.Link(t.Context(), cluster.Local, "price-list"); err != nil || link.Url != want {
			t.Errorf("the follower says %v, %v; want Url = %q and no error", link, err, want)
		}
	})
}

// A token was revoked, and a node has yet to hear of it: the leader refuses what it
// passes on for that token.
func TestARevokedTokenChangesNothingThroughANodeThatLags(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, lag := startLagging(t)
		leader := c.Node(c.WaitLeader())
		follower := c.Node(c.Followers(leader.ID())[0])
		token, err := follower.CreateToken(t.Context(), &pb.CreateToken{Role: pb.Role_WRITE})
		if err != nil {
			t.Fatal(err)
		}
		as := cluster.WithToken(t.Context(), token.Text)
		create := func() error {
			link := &pb.CreateLink{Link: &pb.Link{Url: "http://example.com/"}}
			return follower.CreateLinks(as, []cluster.CreateRequest{{Create: link}})[0].Err
		}
		if err := create(); err != nil {
			t.Fatal(err)
		}
		lag(follower.ID())
		if o := leader.RevokeToken(t.Context(), token.ID, nil); o.Err != nil {
			t.Fatal(o.Err)
		}
		if b, _ := follower.Machine().Authenticate(token.Text, time.Now().UnixMilli()); b.Role != pb.Role_WRITE {
			t.Fatalf("the follower knows already: this test shows nothing; b.Role = %v, want %v",
				b.Role, pb.Role_WRITE)
		}
		if err := create(); !errors.Is(err, cluster.ErrRevoked) {
			t.Errorf("created all the same: got %v, want ErrRevoked", err)
		}
		if err := follower.Transfer(as, ""); !errors.Is(err, cluster.ErrRevoked) {
			t.Errorf("leadership moved all the same: got %v, want ErrRevoked", err)
		}
	})
}

// A node that has to catch up is not ready, though it has a leader.
func TestANodeThatLagsIsNotReady(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, lag := startLagging(t)
		leader := c.Node(c.WaitLeader())
		id := c.Followers(leader.ID())[0]
		c.Stop(id)
		create := &pb.CreateLink{Alias: "known", Link: &pb.Link{Url: "http://example.com/"}}
		if o := leader.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: create}})[0]; o.Err != nil {
			t.Fatal(o.Err)
		}
		lag(id)
		n := c.Restart(id)
		check.AwaitTrue(t, "ready", func() bool {
			return !slices.ContainsFunc(n.Ready(), func(c cluster.Check) bool { return !c.OK })
		})
		if _, err := n.Machine().Link("known"); err != nil {
			t.Errorf("ready, and %v", err)
		}
	})
}

// A node was removed, which the one that it then joins through has not heard of.
func TestAJoinerOutlastsARefusalForLackOfNews(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 5, nil)
		leader := c.WaitLeader()
		others := c.Followers(leader)
		late, again := others[0], others[1]
		check.AwaitTrue(t, "all are registered", func() bool {
			rows, err := c.Node(late).Machine().Nodes()
			return err == nil && len(rows) == 5
		})
		cut := append([]string{leader}, others[2:]...)
		for _, id := range cut {
			c.Net.CutBoth(late, id)
		}
		if err := c.Node(leader).Remove(t.Context(), again, false); err != nil {
			t.Fatal(err)
		}
		c.Wipe(again)
		cfg := c.Config(again)
		cfg.InitialCluster, cfg.Join = nil, []string{harness.Addr(late)}
		c.RunWith(cfg)
		<-time.After(time.Second)
		c.Net.HealAll()
		check.AwaitTrue(t, again+" takes part", func() bool {
			return c.Fatal(again) != nil || c.Node(again).Machine().ClusterID() != ""
		})
		if err := c.Fatal(again); err != nil {
			t.Errorf("%s has given up: %v", again, err)
		}
	})
}
