package leadership

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Clients of the surviving nodes only wait while a leader dies. No request of any kind fails
// within the default deadline.
func TestP9_NoErrorOnSurvivorsWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	for _, how := range []struct {
		name string
		gone func(*harness.Cluster, string)
		back func(*harness.Cluster, string)
	}{
		{"killed", (*harness.Cluster).Kill, func(c *harness.Cluster, id string) { c.Restart(id) }},
		{"unreachable", (*harness.Cluster).Isolate, func(c *harness.Cluster, _ string) { c.Heal() }},
	} {
		t.Run(how.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				known := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/known"))
				for range 3 {
					leader := c.WaitLeader()
					l := harness.NewLoad(t, c)
					for _, id := range c.Followers(leader) {
						harness.Unfailing(t, l, id, known)
					}
					l.Progress(20)
					how.gone(c, leader)
					l.Progress(100)
					c.WaitLeaderOther(leader)
					l.Progress(100)
					l.End()
					how.back(c, leader)
					c.WaitEqual(t)
				}
			})
		})
	}
}

func TestP9_RedirectsGoOnWithoutAMajority(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		key := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
		c.WaitEqual(t)
		last := c.Node("n3")
		check.AwaitTrue(t, "n3 is ready", func() bool { return harness.IsReady(last) }) // otherwise it waits for a leader first
		c.Kill("n1")
		c.Kill("n2")
		check.AwaitTrue(t, "the survivor has noticed that it is alone", func() bool { return c.Leader() == "" })
		over, cancel := context.WithCancel(t.Context())
		cancel() // leaves no time to ask other nodes
		for range 100 {
			want := "http://example.com/"
			if _, link, err := last.Link(over, cluster.Local, key); err != nil || link.Url != want {
				t.Fatalf("redirect: got %v, %v; want Url = %q and no error", link, err, want)
			}
		}
		time.Sleep(time.Millisecond) // no virtual time need have passed since the last heartbeat
		if age, leading := last.Age(); leading || age <= 0 {
			t.Errorf("the answer's age is %s, leading: %v; want more than 0 and false",
				age, leading)
		}
		short := harness.Within(t, 300*time.Millisecond)
		if _, _, err := last.Link(short, cluster.Linearizable, key); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("linearizable read: got %v, want ErrNoLeader", err)
		}
		if _, _, err := last.Link(short, cluster.Local, "unknown"); err == nil || errors.Is(err, fsm.ErrLinkNotFound) {
			t.Errorf("a link that this node cannot know to be absent: got %v, want an error other than ErrLinkNotFound",
				err)
		}
		c.Restart("n1")
		harness.MustCreate(t, last, harness.LinkTo("http://example.org/"))
	})
}
