package keys

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func statsOfOrders(t *testing.T, n *cluster.Node) cluster.KeyspaceStats {
	t.Helper()
	s, err := n.Keyspace(harness.Patient(t), cluster.Linearizable, "orders")
	if err != nil {
		t.Fatal(err)
	}
	if sum := s.Issued + s.Left + s.Returned + s.Lost + s.Burned + s.Excluded + s.BlockedKeys + s.Aliases; sum != s.Size {
		t.Errorf("the counts add up to %d, want %d: %+v", sum, s.Size, s)
	}
	return s
}

// The kinds of take, with a number of keys that makes it one of that kind.
var kindsOfTake = map[string]struct {
	left                   uint64
	idempotent, redeemable bool
}{
	"from the buffer": {left: 900},
	"large":           {left: 9000},
	"idempotent":      {left: 900, idempotent: true},
	"codes":           {left: 900, redeemable: true},
}

func TestP14_EveryKindOfTakeGetsTheLastKey(t *testing.T) {
	t.Parallel()
	for name, kind := range kindsOfTake {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				words := []string{"111", "666"}
				c, all := lastOrders(t, &pb.Keyspace{Blocklist: words, Redeemable: kind.redeemable}, kind.left)
				all = slices.DeleteFunc(all, func(key string) bool {
					return strings.Contains(key, words[0]) || strings.Contains(key, words[1])
				})
				n := c.Node(c.Followers(c.WaitLeader())[0])
				take := func(count int) (cluster.Keys, error) {
					r := cluster.TakeRequest{Keyspace: "orders", Count: count}
					if kind.idempotent {
						r.Idempotency = harness.Idem(fmt.Sprint(count))
					}
					return n.TakeKeys(harness.Patient(t), r)
				}

				got, _ := harness.MustTakeOf(t, n, "orders", 200) // fills the buffer
				left := len(all) - len(got)
				_, err := take(left + 1)
				want := fmt.Sprintf("%d are left, %d were asked for", left, left+1)
				if !errors.Is(err, fsm.ErrKeyspaceExhausted) || !strings.Contains(err.Error(), want) {
					t.Errorf("a take of one key too many: %v, want %q", err, want)
				}

				rest, err := take(left)
				if err != nil {
					t.Fatalf("a take of the last keys: %v", err)
				}
				wantSameKeys(t, "issued", append(got, harness.List(rest)...), all)

				s := statsOfOrders(t, n)
				check.Equal(t, s.Issued, uint64(len(all)))
				check.Equal(t, s.Left+s.BlockedKeys, kind.left-s.Issued)
				check.NotEqual(t, s.Exhausted, 0)
			})
		})
	}
}

func TestP14_CountsAreExactAtOnceOnEveryNode(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const left = 50_000
		c, _ := lastOrders(t, &pb.Keyspace{}, left)
		var issued uint64
		for round, count := range []int{1, 3, 400, 6000, 1, 7} {
			harness.MustTakeOf(t, c.Node("n1"), "orders", count)
			issued += uint64(count)
			for _, id := range c.Up() {
				if s := statsOfOrders(t, c.Node(id)); s.Issued != issued || s.Left != left-issued {
					t.Errorf("%s counts %d issued keys and %d left, want %d and %d", id, s.Issued, s.Left, issued, left-issued)
				}
			}
			if round == 3 {
				c.Transfer(t)
			}
			time.Sleep(time.Duration(round) * 300 * time.Millisecond)
		}
	})
}

func TestP14_TheForecastSurvivesTheLeader(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, _ := lastOrders(t, &pb.Keyspace{}, 10_000)
		for i := range 10 {
			r := cluster.TakeRequest{Keyspace: "orders", Count: 100, Idempotency: harness.Idem(fmt.Sprint(i))}
			if _, err := c.Node("n1").TakeKeys(harness.Patient(t), r); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
		}

		old := c.WaitLeader()
		c.Kill(old)
		s := statsOfOrders(t, c.Node(c.WaitLeaderOther(old)))
		if s.Exhausted < 170*time.Second || s.Exhausted > 240*time.Second { // the clock is virtual
			t.Errorf("9,000 keys last %s at 50 a second, want about 3 minutes", s.Exhausted)
		}
	})
}
