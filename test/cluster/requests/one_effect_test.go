package requests

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Requests with the same idempotency key are sent through all nodes at once, repeatedly, while leadership
// moves. There is one link and one result.
func TestP5_OneEffectForOneIdempotencyKeyDuringElections(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		for round, f := range harness.Faults {
			name := fmt.Sprintf("order-%d", round)
			var mu sync.Mutex
			keys := map[string]int{}
			l := harness.NewLoad(t, c)
			for _, id := range c.Up() {
				n := c.Node(id)
				l.Go(func(running context.Context) {
					for running.Err() == nil {
						harness.Think()
						o := harness.Create(harness.Within(t, harness.ClientDeadline), n, harness.LinkTo("http://example.com/"+name), harness.Idem(name))
						if o.Err != nil {
							if !harness.MayFail(o.Err) {
								t.Errorf("%s through %s: %v", name, n.ID(), o.Err)
							}
							if c.Node(n.ID()) != n {
								return
							}
							continue
						}
						l.Worked.Add(1)
						mu.Lock()
						keys[o.Key]++
						mu.Unlock()
					}
				})
			}
			f.Run(t, c, func() { l.Progress(20) })
			l.Progress(20)
			l.End()
			if len(keys) != 1 {
				t.Fatalf("%s (%s) has links %v, want 1 key", name, f.Name, keys)
			}
			if got := harness.CountLinks(t, c.Node(c.WaitLeader())); got != round+1 {
				t.Fatalf("%d links after %d requests", got, round+1)
			}
		}
		c.WaitEqual(t)
	})
}

func TestP5_AnotherRequestUnderTheSameKeyIsRefused(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		first := harness.Create(harness.Patient(t), c.Node("n1"), harness.LinkTo("http://example.com/"), harness.Idem("same"))
		if first.Err != nil || first.Replayed {
			t.Fatalf("got %+v, want Replayed = false and no error", first)
		}
		again := harness.Create(harness.Patient(t), c.Node("n2"), harness.LinkTo("http://example.com/"), harness.Idem("same"))
		check.NoError(t, again.Err)
		check.True(t, again.Replayed, "the retry is replayed")
		check.Equal(t, again.Key, first.Key)

		other := harness.Create(harness.Patient(t), c.Node("n3"), harness.LinkTo("http://example.org/"),
			&pb.IdempotencyKey{Key: "same", Fingerprint: []byte("another body")})
		if !errors.Is(other.Err, fsm.ErrIdempotencyMismatch) {
			t.Errorf("another body: got %+v, want ErrIdempotencyMismatch", other)
		}
		if _, err := c.Node("n3").TakeKeys(harness.Patient(t), cluster.TakeRequest{Count: 1,
			Idempotency: &pb.IdempotencyKey{Key: "same", Fingerprint: []byte("another route")}}); !errors.Is(err, fsm.ErrIdempotencyMismatch) {
			t.Errorf("another route: got %v, want ErrIdempotencyMismatch", err)
		}
		if got := harness.CountLinks(t, c.Node("n1")); got != 1 {
			t.Errorf("%d links, want 1", got)
		}
	})
}

// The leader writes the entry to its own log but cannot replicate it. The front end must find the new leader
// and retry with the same request id.
func TestP5_FrontEndRepeatsWhatTheOldLeaderCouldNotCommit(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		for range 3 {
			before := harness.CountLinks(t, c.Node("n1"))
			leader := c.WaitLeader()
			front := c.Node(c.Followers(leader)[0])
			for _, other := range c.Followers(leader) {
				c.Net.Cut(leader, other) // requests still reach the leader
			}
			key := harness.MustCreate(t, front, harness.LinkTo("http://example.com/held"))
			c.Heal()
			if got := harness.CountLinks(t, front); got != before+1 {
				t.Fatalf("there were %d links, now there are %d", before, got)
			}
			c.CheckLinks(t, map[string]string{key: "http://example.com/held"})
		}
		c.WaitEqual(t)
	})
}

// The entry is committed, but the response is lost. The retry must not have a second effect.
func TestP5_FrontEndRepeatsWhatTheLeaderHadCommitted(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		followers := c.Followers(leader)
		front, other := c.Node(followers[0]), followers[1]
		harness.MustTake(t, front, 1)
		check.AwaitTrue(t, "keys are buffered", func() bool { return harness.Stats(t, front).Buffered > 0 })
		c.Net.Cut(leader, front.ID())
		outcome := make(chan cluster.Outcome, 1)
		go func() {
			outcome <- harness.Create(harness.Patient(t), front, harness.LinkTo("http://example.com/lost-answer"), nil)
		}()
		check.AwaitTrue(t, "the link is committed", func() bool {
			page, err := c.Node(other).List(harness.Patient(t), cluster.Local, fsm.ListQuery{Limit: 1})
			return err == nil && len(page.Links) == 1
		})
		c.Kill(leader)
		c.Heal()
		o := <-outcome
		if o.Err != nil {
			t.Fatal(o.Err)
		}
		if got := harness.CountLinks(t, front); got != 1 {
			t.Fatalf("%d links, want 1", got)
		}
		c.CheckLinks(t, map[string]string{o.Key: "http://example.com/lost-answer"})
	})
}
