package leadership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A returning node reports that it is ready only after it has caught up, which takes little time no matter
// how long it was down. So the next node can be restarted then, without delaying any write.
func TestReadyNodesCanBeCountedOn(t *testing.T) {
	for _, away := range []time.Duration{2 * time.Second, 12 * time.Second, 150 * time.Second} {
		t.Run(away.String(), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				leader := c.WaitLeader()
				others := c.Followers(leader)
				harness.MustCreate(t, c.Node(leader), harness.AliasTo("price-list", "http://example.com/old"))
				c.Stop(others[0])
				url := "http://example.com/new"
				if o := harness.Update(harness.Patient(t), c.Node(leader), &pb.UpdateLink{Key: "price-list", Url: &url}, nil); o.Err != nil {
					t.Fatal(o.Err)
				}
				<-time.After(away)
				n := c.Restart(others[0])
				back := time.Now()
				check.AwaitTrue(t, "ready", func() bool { return harness.IsReady(n) })
				if took := time.Since(back); took > time.Second { // virtual time only advances while everything waits
					t.Errorf("ready after %s, want at most %v", took, time.Second)
				}
				if link, err := n.Machine().Link("price-list"); err != nil || link.Url != url {
					t.Errorf("a ready node returned %v, %v; want Url = %q and no error",
						link, err, url)
				}
				c.Stop(others[1])
				for range 3 {
					if o := harness.Create(harness.Within(t, time.Second), c.Node(leader), harness.LinkTo("http://example.com/"), nil); o.Err != nil {
						t.Errorf("a write with the next node stopped: %v", o.Err)
					}
				}
			})
		})
	}
}
