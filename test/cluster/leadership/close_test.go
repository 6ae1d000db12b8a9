package leadership

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A signal and a fatal error can close a node at the same time. The second call must wait for the
// first one, in a way that lets virtual time pass.
func TestASecondCloseWaitsForTheFirst(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		leader := c.WaitLeader()
		for _, id := range c.Followers(leader) {
			c.Net.Delay(leader, id, 10*time.Millisecond) // so that the handover takes time
		}
		node := c.Node(leader)

		firstEnded := make(chan time.Time, 1)
		go func() {
			node.Close()
			firstEnded <- time.Now()
		}()
		synctest.Wait()

		check.NoError(t, node.Close())
		secondEnded := time.Now()
		check.Equal(t, secondEnded, <-firstEnded)
	})
}
