package recovery

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Both restores burn the same margin, so only the list keeps the keys of the two clusters apart.
func TestP1_TheSameBackupTwiceRepeatsNoKey(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		lost := harness.Start(t, 1, nil)
		lost.WaitNewestCommands(t)
		harness.MustCreateKeyspace(t, lost.Node("n1"), sixDigits("orders"))
		file := harness.MustBackup(t, lost.Node("n1"))

		var inUse []string
		issued := harness.NewKeyring(t)
		for range 2 {
			c := harness.Start(t, 3, nil)
			c.WaitNewestCommands(t)
			follower := c.Node(c.Followers(c.WaitLeader())[0])
			harness.MustRestore(t, follower, file)
			for _, id := range c.Up() {
				checkSuspended(t, c.Node(id), "orders")
			}

			harness.MustResume(t, follower, "orders", inUse...)
			keys, _ := harness.MustTakeOf(t, follower, "orders", 1000)
			issued.Add("a successor", keys...)
			inUse = append(inUse, keys...)
		}
	})
}

// checkSuspended tries each way to a key of the key space. The large default key space must go on.
func checkSuspended(t *testing.T, n *cluster.Node, space string) {
	t.Helper()
	for _, request := range []cluster.TakeRequest{
		{Keyspace: space, Count: 1},
		{Keyspace: space, Count: fsm.MaxTake},
		{Keyspace: space, Count: 1, Idempotency: harness.Idem("job of " + n.ID())},
	} {
		_, err := n.TakeKeys(harness.Patient(t), request)
		check.ErrorIs(t, err, fsm.ErrKeyspaceSuspended)
		check.Contains(t, err.Error(), "'kgs keys exclude FILE --keyspace "+space+" --resume'")
	}

	link := &pb.CreateLink{Keyspace: space, Link: &pb.Link{Url: "http://example.com/"}}
	check.ErrorIs(t, harness.Create(harness.Patient(t), n, link, nil).Err, fsm.ErrKeyspaceSuspended)
	harness.MustTake(t, n, 1)
}

func TestACopyNeitherBeginsNorEndsASuspension(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.WaitNewestCommands(t)
		harness.MustCreateKeyspace(t, c.Node("n1"), sixDigits("orders"))
		recoverNode := func(isCopy bool) *cluster.Node {
			c.Stop("n1")
			stopped := check.Must(cluster.OpenStopped(c.Config("n1")))
			if isCopy {
				stopped.DeclareCopy()
			}
			check.NoError(t, stopped.Recover(cluster.Floors{Auto: true}), stopped.Close())
			return c.Restart("n1")
		}

		harness.MustTakeOf(t, recoverNode(true), "orders", 1)
		checkSuspended(t, recoverNode(false), "orders")
		checkSuspended(t, recoverNode(true), "orders")
	})
}
