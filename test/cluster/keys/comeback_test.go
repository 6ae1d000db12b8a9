package keys

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestP14_AnExhaustedKeyspaceSaysWhenReturnedKeysComeBack(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var ahead atomic.Int64 // offset from real time
		now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		c := harness.Start(t, 3, func(cfg *cluster.Config) { cfg.Now = now })
		c.WaitNewestCommands(t)
		n := c.Node(c.Followers(c.WaitLeader())[0])
		harness.MustCreateKeyspace(t, n, &pb.CreateKeyspace{Keyspace: harness.WithForm(orderNumbers, &pb.Keyspace{
			Name: "orders",
		}), Floor: orderNumbers.Size() - 100})

		take := func(r cluster.TakeRequest) (cluster.Keys, error) {
			r.Keyspace = "orders"
			return n.TakeKeys(harness.Patient(t), r)
		}
		all := check.Must(take(cluster.TakeRequest{Count: 100}))
		check.Equal(t, statsOfOrders(t, n).Comeback, fsm.Comeback{})

		// The buffer remembers this refusal, which must not hide the returns that follow.
		_, err := take(cluster.TakeRequest{Count: 1})
		check.ErrorIs(t, err, fsm.ErrKeyspaceExhausted)

		// giveBack returns keys, and checks that the counters know the end of their quarantine.
		giveBack := func(keys []string) (end time.Time) {
			earliest := now().Add(fsm.Quarantine).Truncate(time.Millisecond)
			check.NoError(t, n.ReturnKeys(harness.Patient(t), "", all.Receipt, keys, nil).Err)
			latest := now().Add(fsm.Quarantine + time.Second)

			end = statsOfOrders(t, n).Comeback.Last
			if end.Before(earliest) || end.After(latest) {
				t.Fatalf("the keys come back at %v, want between %v and %v", end, earliest, latest)
			}
			return end
		}
		first := giveBack(harness.List(all)[:10])
		ahead.Store(int64(time.Hour))
		last := giveBack(harness.List(all)[10:40])
		check.Equal(t, statsOfOrders(t, n).Comeback, fsm.Comeback{Keys: 40, First: first, Last: last})

		want := "; 40 returned keys come back between " + first.Format(time.RFC3339) + " and " + last.Format(time.RFC3339)
		for _, r := range []cluster.TakeRequest{
			{Count: 1},
			{Count: 9000},
			{Count: 1, Idempotency: harness.Idem("again")},
		} {
			_, err := take(r)
			check.ErrorIs(t, err, fsm.ErrKeyspaceExhausted, want)
		}

		// The promise holds.
		ahead.Add(int64(first.Sub(now())))
		check.Await(t, "the first keys are back", func() error {
			_, err := take(cluster.TakeRequest{Count: 10})
			return err
		})
		_, err = take(cluster.TakeRequest{Count: 1})
		check.ErrorIs(t, err, fsm.ErrKeyspaceExhausted, "; 30 returned keys come back at "+last.Format(time.RFC3339))
	})
}
