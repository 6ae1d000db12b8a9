package membership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// outrun is a cluster in which n1 and n2 were rolled back to snapshots of their running disks. They have since
// written more entries than they lost, so no handshake shows the rollback. n3 is stopped.
type outrun struct {
	*harness.Cluster
	copies map[string]string // the data directories of n1 and n2
	issued *harness.Keyring  // keys that only n3 knows of
	spent  string            // a voucher code whose redemption only n3 knows of
}

// outrunN3 returns such a cluster. With an election, the lost entries end in the term that n1 and n2 begin next.
func outrunN3(t *testing.T, withElection bool) outrun {
	c := harness.Start(t, 3, nil)
	o := outrun{
		Cluster: c,
		copies:  map[string]string{},
		issued:  harness.NewKeyring(t),
		spent:   openShop(t, c)[1],
	}
	c.TransferTo(t, "n1")
	time.Sleep(4 * time.Second)
	for _, id := range majority {
		o.copies[id] = copyOfDir(t, c.Dir(id))
	}

	// These changes are lost.
	if withElection {
		c.TransferTo(t, "n2")
	}
	keys, _ := harness.MustTakeOf(t, c.Node("n1"), "orders", 50_000)
	o.issued.Add("before the rollback", keys...)
	check.NoError(t, redeem(t, c.Node("n1"), o.spent, "order-1"))
	time.Sleep(4 * time.Second)
	for _, id := range []string{"n3", "n2", "n1"} {
		c.Kill(id)
	}
	time.Sleep(time.Minute) // a killed node closes in the background, and must not meet the copies

	for _, id := range majority {
		c.Net.Up(id)
		c.RunWith(onDir(c, id, o.copies[id]))
	}
	o.write(t, 40)
	return o
}

func (o outrun) write(t *testing.T, entries int) {
	for range entries {
		harness.MustCreate(t, o.Node("n1"), harness.LinkTo("http://example.com/"))
		time.Sleep(20 * time.Millisecond)
	}
}

// startN3 starts n3, and returns the error with which it stops.
func (o outrun) startN3(t *testing.T, want string) error {
	t.Helper()
	o.Net.Up("n3")
	o.RunWith(o.Config("n3"))
	err := o.WaitFatal(t, "n3", want)
	o.Stop("n3")
	return err
}

// checkNothingRepeats takes most of the remaining keys, and tries the spent code again.
func (o outrun) checkNothingRepeats(t *testing.T, n *cluster.Node) {
	t.Helper()
	if redeem(t, n, o.spent, "order-2") == nil {
		t.Error("a second order has redeemed the spent code")
	}

	for range 80 {
		keys, _ := harness.MustTakeOf(t, n, "orders", 10_000)
		o.issued.Add("after the repair", keys...)
	}
}

func TestP1_AnOutrunNodeKeepsItsLog(t *testing.T) {
	t.Parallel()
	for _, repair := range []string{"rejoin", "rejoin after a truncation", "recover"} {
		t.Run(repair, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				o := outrunN3(t, false)
				for range 2 {
					err := o.startN3(t, "a majority was rolled back")
					check.Equal(t, cluster.IsPermanent(err), true)
				}

				switch repair {
				case "recover":
					stopAll(o.Cluster)
					recoverWith(t, o.Config("n3"), cluster.Floors{Auto: true}, false)
					o.Net.Up("n3")
					check.ErrorIs(t, redeem(t, o.Run("n3"), o.spent, "order-2"), fsm.ErrCodeRedeemed)
					return
				case "rejoin after a truncation":
					stopAll(o.Cluster)
					for _, id := range majority {
						cfg := onDir(o.Cluster, id, o.copies[id])
						harness.ShortLog(&cfg)
						o.Net.Up(id)
						o.RunWith(cfg)
					}
					o.write(t, 40)
				}

				rejoinAsUsual(t, o.Cluster, o.Config("n3"))
				o.checkNothingRepeats(t, o.Node("n1"))
			})
		})
	}
}

// Both histories have a leader in the same term, so raft appends the entries of n1 and n2 to those of n3.
func TestP1_ADivergedNodeReportsItsKeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		o := outrunN3(t, true)
		t.Log(o.startN3(t, "kgs cluster rejoin"))

		rejoinAsUsual(t, o.Cluster, o.Config("n3"))
		o.checkNothingRepeats(t, o.Node("n1"))
	})
}
