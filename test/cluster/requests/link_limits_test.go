package requests

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Visitors on all nodes compete for a link with a visit limit while its leader dies. The link redirects
// exactly as often as its limit allows.
func TestALimitOfVisitsIsExactAcrossADeath(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		const limit = 300
		link := harness.LinkTo("http://example.com/")
		link.Link.MaxVisits = limit
		leader := c.WaitLeader()
		key := harness.MustCreate(t, c.Node(leader), link)
		var had, unknown atomic.Int64
		var all sync.WaitGroup
		for _, id := range c.Followers(leader) {
			for range 8 {
				all.Go(func() {
					for {
						harness.Think()
						o := c.Node(id).VisitLink(harness.Patient(t), key, "")
						switch {
						case o.Err == nil:
							if had.Add(1) == limit/3 {
								go c.Kill(leader)
							}
						case errors.Is(o.Err, fsm.ErrLinkUsedUp):
							return
						case errors.Is(o.Err, fsm.ErrOutcomeUnknown):
							unknown.Add(1)
						default:
							t.Error(o.Err)
							return
						}
					}
				})
			}
		}
		all.Wait()
		if n := had.Load(); n > limit || n+unknown.Load() < limit {
			t.Errorf("%d visits and %d of unknown outcome, want %d in total", n, unknown.Load(), limit)
		}
	})
}

// Clients on all nodes request a link to the same page at the same time. Only one link is created,
// and finding it uses no keys.
func TestFindIfExistsHasNoRace(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		for round := range 10 {
			url := fmt.Sprintf("http://example.com/%d", round)
			var mu sync.Mutex
			keys := map[string]int{} // number of creations by key
			var all sync.WaitGroup
			for _, id := range c.Up() {
				for range 3 {
					all.Go(func() {
						o := find(harness.Patient(t), c.Node(id), url)
						mu.Lock()
						defer mu.Unlock()
						if o.Err != nil {
							t.Error(o.Err)
						} else if keys[o.Key] += 0; !o.Found {
							keys[o.Key]++
						}
					})
				}
			}
			all.Wait()
			if len(keys) != 1 {
				t.Fatalf("links to one page: got %v, want 1 key", keys)
			}
			for key, created := range keys {
				if created != 1 {
					t.Errorf("%s was created %d times, want 1", key, created)
				}
			}
		}
		spent := spending(t, c)
		for range 20 {
			if o := find(harness.Patient(t), c.Node("n2"), "http://example.com/3"); !o.Found {
				t.Fatalf("got %+v, want Found = true", o)
			}
		}
		spent(0)
	})
}

// spending returns a function that waits until the given number of keys has left the leader's buffer since
// the call. The buffer may be refilled in the meantime.
func spending(t *testing.T, c *harness.Cluster) func(more uint64) {
	handedOut := func() (n uint64) {
		var seen [2]uint64 // keys in transit to the buffer are already counted as used
		check.AwaitTrue(t, "the buffer does not change", func() bool {
			s, last := harness.Stats(t, c.Node(c.WaitLeader())), seen
			seen = [2]uint64{s.Used, s.Buffered}
			return seen == last
		})
		return seen[0] - seen[1]
	}
	leader := c.WaitLeader()
	before := handedOut()
	return func(more uint64) {
		t.Helper()
		check.AwaitTrue(t, fmt.Sprintf("%d keys have been used", more), func() bool { // the buffer was lost with its leader's term
			return handedOut() == before+more || c.Leader() != leader // its buffer died with its term
		})
	}
}

// The first client that searches for a link by its URL waits until all links are indexed, even if the leader
// dies in the meantime. Waiting uses no keys.
func TestFindIfExistsAmongManyLinks(t *testing.T) {
	t.Parallel()
	for name, kill := range map[string]bool{"calm": false, "the leader dies": true} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				leader := c.WaitLeader()
				front := c.Node(c.Followers(leader)[0])
				var all []cluster.CreateRequest
				for i := range 5_500 { // one entry indexes 5,000
					all = append(all, cluster.CreateRequest{Create: harness.LinkTo(fmt.Sprint("http://example.com/", i))})
				}
				var last cluster.Outcome
				for _, last = range front.CreateLinks(harness.Patient(t), all) {
					if last.Err != nil {
						t.Fatal(last.Err)
					}
				}
				spent := spending(t, c)
				found := make(chan cluster.Outcome)
				go func() { found <- find(harness.Patient(t), front, last.Link.Url) }()
				if kill {
					c.Kill(leader)
				}
				if o := <-found; o.Err != nil || o.Key != last.Key || !o.Found {
					t.Fatalf("got %+v; want Key = %q, Found = true and no error", o, last.Key)
				}
				if !kill { // a killed leader loses its buffered keys
					spent(0)
				}
				if o := find(harness.Patient(t), front, "http://example.com/new"); o.Err != nil || o.Found {
					t.Errorf("got %+v, want Found = false and no error", o)
				}
				if got := harness.CountLinks(t, front); got != len(all)+1 {
					t.Errorf("%d links, want %d", got, len(all)+1)
				}
			})
		})
	}
}

// Requests of other clients do not wait while very many links are being indexed, and a client
// that retries gets its result.
func TestFindIfExistsAmongVeryManyLinks(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 2, nil)
		front := c.Node(c.Followers(c.WaitLeader())[0])
		var last cluster.Outcome
		for from := range 7 { // one request indexes 55,000 links
			var all []cluster.CreateRequest
			for i := range 8_200 {
				all = append(all, cluster.CreateRequest{Create: harness.LinkTo(fmt.Sprint("http://example.com/", from, "/", i))})
			}
			for _, last = range front.CreateLinks(harness.Patient(t), all) {
				if last.Err != nil {
					t.Fatal(last.Err)
				}
			}
		}
		term := c.Status(t).Term
		busy := 0
		for ; ; busy++ {
			o := find(harness.Patient(t), front, last.Link.Url)
			if o.Err == nil && o.Key == last.Key && o.Found {
				break
			}
			if !errors.Is(o.Err, fsm.ErrURLsNotIndexed) || busy == 10 {
				t.Fatalf("got %+v, want busy != 10 and ErrURLsNotIndexed", o)
			}
		}
		if busy == 0 && c.Status(t).Term == term { // a new leader continues where the old one stopped
			t.Error("all links were indexed in one step, so other requests had to wait")
		}
	})
}

func find(ctx context.Context, n *cluster.Node, url string) cluster.Outcome {
	return harness.Create(ctx, n, &pb.CreateLink{Link: &pb.Link{Url: url}, FindIfExists: true}, nil)
}
