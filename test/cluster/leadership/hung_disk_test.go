package leadership

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A leader with a hung disk stays leader (raft#503). Log writes have a deadline.
//
// The leader's disk hangs, but its process and its network work. Another node accepts writes within 15
// seconds. The old leader reports the problem, follows again when the disk recovers, and ends if it does not.
func TestP9_WritesGoOnWhenTheLeadersDiskHangs(t *testing.T) {
	for _, c := range []struct {
		name string
		hang time.Duration
		ends bool
	}{{"for 20 s", 20 * time.Second, false}, {"for good", 90 * time.Second, true}} {
		t.Run(c.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) { diskHangs(t, c.hang, c.ends) })
		})
	}
}

func diskHangs(t *testing.T, hang time.Duration, ends bool) {
	disks := harness.MemDisks{}
	c := harness.Start(t, 3, disks.Tune)
	sick := c.WaitLeader()
	l := harness.NewLoad(t, c)
	for _, id := range c.Up() {
		l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
			<-time.After(10 * time.Millisecond)
			return harness.Create(ctx, n, harness.LinkTo("http://example.com/"), nil).Err == nil
		})
	}
	l.Progress(20)
	start := time.Now()
	release := sync.OnceFunc(disks[sick].Hang())
	defer release() // or a failed test could not close the node
	c.WaitLeaderOther(sick)
	l.Progress(20)
	if took := time.Since(start); took > 15*time.Second {
		t.Errorf("the next write succeeded after %s, want at most %v", took, 15*time.Second)
	}
	l.End()
	said := false
	for _, check := range c.Node(sick).Ready() {
		said = said || !check.OK && strings.Contains(check.Detail, "disk hangs")
	}
	if !said {
		t.Errorf("the node does not report that its disk hangs: %+v", c.Node(sick).Ready())
	}
	<-time.After(hang - time.Since(start))
	release()
	if err := c.Fatal(sick); (err != nil) != ends {
		t.Errorf("after %s the node's error is %v", hang, err)
	}
	if ends {
		c.Kill(sick)
		c.Restart(sick)
	}
	c.WaitEqual(t)
}

// The followers receive an entry while the leader is still writing it. Until the leader has finished, nothing
// is acknowledged or applied. The leader dies before that, and the client's node retries with the next one.
// Only one link is created.
func TestEntriesTravelWhileTheLeaderWrites(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, disks.Tune)
		leader := c.WaitLeader()
		others := c.Followers(leader)
		front := c.Node(others[0])
		harness.MustCreate(t, front, harness.LinkTo("http://example.com/1"))
		<-time.After(time.Second) // idle
		written := func(id string) uint64 {
			last, err := disks[id].Log.LastIndex()
			if err != nil {
				t.Fatal(err)
			}
			return last
		}
		before := written(leader)
		release := sync.OnceFunc(disks[leader].Hang())
		t.Cleanup(release)
		outcome := make(chan cluster.Outcome, 1)
		go func() {
			outcome <- harness.Create(harness.Patient(t), front, harness.LinkTo("http://example.com/2"), nil)
		}()
		for _, id := range others {
			check.AwaitTrue(t, id+" has written the entry", func() bool { return written(id) > before })
		}
		<-time.After(100 * time.Millisecond) // time for some heartbeats
		if written(leader) != before {
			t.Fatal("the leader has written it, too: the test has proved nothing")
		}
		for _, id := range c.Up() {
			if page, err := c.Node(id).List(harness.Patient(t), cluster.Local, fsm.ListQuery{Limit: 10}); err != nil || len(page.Links) != 1 {
				t.Errorf("%s has applied it: got %v, %v; want 1 link and no error", id, page, err)
			}
		}
		select {
		case o := <-outcome:
			t.Errorf("answered: %+v", o)
		default:
		}
		c.Kill(leader)
		release()
		if o := <-outcome; o.Err != nil {
			t.Error(o.Err)
		}
		if got := harness.CountLinks(t, front); got != 2 {
			t.Errorf("%d links, want 2", got)
		}
		c.Restart(leader)
		c.WaitEqual(t)
	})
}
