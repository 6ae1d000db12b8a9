package rollbacks

import (
	"fmt"
	"math"
	"os"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var vouchers = &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
	Name:     "vouchers",
	Alphabet: "0123456789",
	Length:   9,
	Prefix:   "V-",
}}

// A lost history without an election shares no key with the next one. Without jumps, it does.
func TestAllDisksAreRolledBack(t *testing.T) {
	for _, c := range []struct {
		nodes int
		jumps bool
	}{{1, true}, {3, true}, {3, false}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				lost := start(t, emptyDisks(c.nodes), 9, c.jumps)
				_, err := lost.leader().CreateKeyspace(lost.patient(), vouchers, nil)
				check.NoError(lost.T, err)
				lost.take("", 1, false)
				synctest.Wait()
				night := lost.disks.snapshot()
				day := func(h *history) [2][]string {
					return [2][]string{h.take("", 3000, false), h.take(vouchers.Keyspace.Name, 3000, true)}
				}
				before := day(lost)
				lost.end()

				h := start(t, night, 9, c.jumps)
				if c.nodes > 1 { // the first leader never uses vouchers
					check.NoError(h.T, h.leader().Transfer(h.patient(), ""))
				}
				for i, after := range day(h) {
					if twice := repeated(before[i], after); (twice == 0) != c.jumps {
						t.Errorf("request %d: %d keys are issued twice", i, twice)
					}
				}
			})
		})
	}
}

// Each pair of forks is a lost history with one election and the history that replaces it. The chance that they share
// a key depends only on the keys of a term in relation to the size of the key space, so a small one stands in for the
// default one in the table of package jump.
func TestRateOfRepeatedKeys(t *testing.T) {
	const digits, size, defaultSize = 8, 1e8, 56_800_235_584
	forks := 50
	if n, err := strconv.Atoi(os.Getenv("KGS_FORKS")); err == nil {
		forks = n
	}
	scaled := func(keys float64) int { return int(math.Round(keys * size / defaultSize)) }
	var past disks
	check.Bubble(t, func(t *testing.T) {
		h := start(t, emptyDisks(1), digits, true)
		h.take("", 1, true)
		synctest.Wait()
		past = h.disks.snapshot()
	})
	issued := make([][]string, forks)
	for i := range issued {
		check.Bubble(t, func(t *testing.T) {
			issued[i] = start(t, past.snapshot(), digits, true).take("", scaled(1e6), false)
		})
	}
	pairs := float64(forks * (forks - 1) / 2)
	for perTerm, documented := range map[float64]float64{1e5: 0.00007, 1e6: 0.0007} {
		shared := sharingPairs(issued, scaled(perTerm))
		t.Logf("%.0f keys a term: %d of %.0f pairs share a key, %.3f %%; documented: %.2f %%", perTerm, shared, pairs, 100*float64(shared)/pairs, 100*documented)
		// Pairs are not independent, so the upper bound is wide.
		if want := documented * pairs; float64(shared) < want-6*math.Sqrt(want) ||
			float64(shared) > want+12*math.Sqrt(want)+10 {
			t.Errorf("%.0f keys a term: want about %.0f pairs", perTerm, want)
		}
	}
}

// sharingPairs counts the pairs of histories that have a key in common among their first ones.
func sharingPairs(histories [][]string, first int) int {
	holders, pairs := map[string][]int{}, map[[2]int]bool{}
	for i, keys := range histories {
		for _, key := range keys[:first] {
			for _, other := range holders[key] {
				pairs[[2]int{other, i}] = true
			}
			holders[key] = append(holders[key], i)
		}
	}
	return len(pairs)
}
