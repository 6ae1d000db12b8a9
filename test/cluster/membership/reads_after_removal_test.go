package membership

import (
	"testing"
	"testing/synctest"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// VerifyLeader waits forever for a voter that is removed meanwhile. kgs asks again after each membership change.
//
// Raft waits for the removed voter until the term ends, and all later reads would queue behind the first.
func TestAReadDoesNotWaitForARemovedVoter(t *testing.T) {
	for _, voters := range []int{2, 4} {
		check.Bubble(t, func(t *testing.T) {
			c := harness.Start(t, voters, harness.RareHeartbeats)
			id := c.WaitLeader()
			leader, dead := c.Node(id), c.Followers(id)[:voters/2]
			key := harness.MustCreate(t, leader, harness.LinkTo("http://example.com/"))
			c.WaitRegistered(t)
			term := harness.Term(t, leader)
			for _, id := range dead {
				c.Kill(id)
			}
			read := make(chan error, 1)
			go func() {
				_, _, err := leader.Link(harness.Patient(t), cluster.Linearizable, key)
				read <- err
			}()
			synctest.Wait()
			if err := leader.Remove(harness.Patient(t), dead[0], false); err != nil {
				t.Fatal(err)
			}
			if err := <-read; err != nil {
				t.Errorf("%d voters: %v", voters, err)
			}
			if harness.Term(t, leader) != term {
				t.Errorf("%d voters: the read needed an election", voters)
			}
		})
	}
}
