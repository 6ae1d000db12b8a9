package membership

import (
	"fmt"
	"testing"

	"github.com/dustin/go-humanize"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestALoserBurnsOnlyTheKeySpacesThatItHasUsed(t *testing.T) {
	t.Parallel()
	for used, idle := range map[string]string{"orders": "gifts", "gifts": "orders"} {
		for _, how := range []string{"yields", "rejoins"} {
			t.Run(used+" "+how, func(t *testing.T) {
				t.Parallel()
				check.Bubble(t, func(t *testing.T) {
					c := startShop(t)
					var keys []string
					winner := recoverInHaste(t, c, func(loser *cluster.Node) {
						keys, _ = harness.MustTakeOf(t, loser, used, 5)
						harness.MustCreateKeyspace(t, loser, millionKeys("unused", "u-"))

						// An alias is no issued key, wherever it lies.
						perm, _, err := loser.Machine().Space("orders")
						check.NoError(t, err)
						harness.MustCreate(t, loser, harness.AliasTo(string(perm.AppendKey(nil, 900_000)), "http://example.com/"))
					})

					if how == "yields" {
						burned, err := yieldN3(t, c)
						check.NoError(t, err)
						check.Contains(t, burned, fmt.Sprintf("%s of %q", humanize.Comma(int64(statsOf(t, winner, used).Burned)), used))
					} else {
						rejoinN3(t, c)
					}

					checkBurned(t, winner, used, keys)
					check.Equal(t, statsOf(t, winner, used).Burned, 5)
					check.Equal(t, statsOf(t, winner, idle).Burned, 0)
				})
			})
		}
	}
}

func TestALosersKeysMayUseUpAKeySpace(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		winner := recoverInHaste(t, c, func(loser *cluster.Node) {
			// The recovered node adds one jump range, which leaves 100 codes.
			_, err := loser.UpdateKeyspace(harness.Patient(t), &pb.UpdateKeyspace{Keyspace: "gifts", Floor: 949_900}, nil)
			check.NoError(t, err)
			harness.MustTakeOf(t, loser, "gifts", 100)
		})

		_, err := yieldN3(t, c)
		check.NoError(t, err)
		check.Equal(t, statsOf(t, winner, "gifts").Left, 0)
	})
}

func TestALosersKeysFollowTheFormAndNotTheName(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		var promo, sale []string
		winner := recoverInHaste(t, c, func(loser *cluster.Node) {
			harness.MustCreateKeyspace(t, loser, millionKeys("promo", "p-"))
			harness.MustCreateKeyspace(t, loser, millionKeys("sale", "s-"))
			promo, _ = harness.MustTakeOf(t, loser, "promo", 7)
			sale, _ = harness.MustTakeOf(t, loser, "sale", 5)
		})
		harness.MustCreateKeyspace(t, winner, millionKeys("promo", "x-"))
		harness.MustCreateKeyspace(t, winner, millionKeys("summer", "s-"))

		said, err := yieldN3(t, c)
		check.NoError(t, err)
		check.Contains(t, said, `5 of "summer", 7 of "promo" as soon as it has such keys`)
		check.Equal(t, statsOf(t, winner, "promo").Burned, 0)
		checkBurned(t, winner, "summer", sale)

		harness.MustCreateKeyspace(t, winner, millionKeys("autumn", "p-"))
		checkBurned(t, winner, "autumn", promo)
		check.Equal(t, statsOf(t, winner, "autumn").Burned, 7)
	})
}

// takeSevenDigits creates a key space that starts at the given length, and takes keys of 7 digits.
func takeSevenDigits(t *testing.T, n *cluster.Node, name string, firstLength int) []string {
	space := millionKeys(name, "t-")
	space.Keyspace.Length = uint32(firstLength)
	space.Keyspace.Grow = new(true)
	if firstLength == 6 {
		space.Floor = 1_000_000
	}
	harness.MustCreateKeyspace(t, n, space)

	keys, _ := harness.MustTakeOf(t, n, name, 5)
	check.Equal(t, len(keys[0]), len("t-")+7)
	return keys
}

func TestALosersKeysReachALengthToWhichOneSideHasGrown(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		loser, winner int // their first lengths
		hasShorter    bool
		waiting       string
	}{
		"the loser has grown":           {loser: 6, winner: 7, waiting: `1,000,000 of "tickets" as soon as`},
		"the winner has grown":          {loser: 7, winner: 6},
		"the winner has two key spaces": {loser: 6, winner: 7, hasShorter: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				c.WaitEqual(t)
				var keys []string
				var leasedTo uint64
				winner := recoverInHaste(t, c, func(loser *cluster.Node) {
					takeSevenDigits(t, loser, "tickets", tt.loser)

					// The winner must not take the same keys before the sides meet.
					_, err := loser.UpdateKeyspace(harness.Patient(t), &pb.UpdateKeyspace{Keyspace: "tickets", Floor: 4_000_000}, nil)
					check.NoError(t, err)
					keys, _ = harness.MustTakeOf(t, loser, "tickets", 5)
					leasedTo = lastLength(t, loser, "tickets").LeasedTo
				})
				if tt.hasShorter {
					harness.MustCreateKeyspace(t, winner, millionKeys("short", "t-"))
				}
				takeSevenDigits(t, winner, "tickets", tt.winner)

				burned, err := yieldN3(t, c)
				check.NoError(t, err)
				check.Contains(t, burned, tt.waiting)

				checkBurned(t, winner, "tickets", keys)
				if tt.hasShorter {
					check.Contains(t, burned, `1,000,000 of "short"`)
					check.Equal(t, statsOf(t, winner, "short").Left, 0)
				}

				const buffer = 100_000
				if end := lastLength(t, winner, "tickets").LeasedTo; end > leasedTo+buffer {
					t.Errorf("the winner has burned up to %d, but the loser has leased only up to %d", end, leasedTo)
				}
			})
		})
	}
}

func lastLength(t *testing.T, n *cluster.Node, space string) *pb.Keyspace {
	t.Helper()
	lengths, err := n.Machine().Lengths(space)
	check.NoError(t, err)
	return lengths[len(lengths)-1]
}
