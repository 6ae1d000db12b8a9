package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// UseCounters corrects the result of a restore or a declared rollback before the command prints it. The result says how
// many keys are burned (discarded) and how many are left. Both numbers would mislead the admin: "burned" includes keys
// that were issued after the backup, and "left" includes keys that an admin has excluded from being issued. So
// UseCounters replaces both with the key space's current counters.
//
// The counters are totals for a whole key space, but the result has one entry for each key length. Every entry gets the
// totals, and the command prints only the last entry of each key space.
//
// JSON output stays as the API sent it. If the counters cannot be read, UseCounters only warns, because the command
// itself succeeded.
func UseCounters(ctx context.Context, s *remote.Session, tiers []client.RestoredKeyspace) {
	if s.Out.JSON || len(tiers) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	spaces, err := s.AllKeyspaces(ctx)
	if err != nil {
		fmt.Fprintf(s.Stderr, "warning: cannot read the counters, so the figures below count issued keys as burned, and excluded ones as left: %s\n",
			display.OneLine(err))
		return
	}

	for _, space := range spaces {
		for i := range tiers {
			if k := &tiers[i]; k.Name == space.Name {
				k.Burned = space.Burned
				k.Left = space.Left
			}
		}
	}
}

// IsLastTier reports whether all[i] is the last tier of its key space.
func IsLastTier(all []client.RestoredKeyspace, i int) bool {
	return !slices.ContainsFunc(all[i+1:], func(k client.RestoredKeyspace) bool { return k.Name == all[i].Name })
}

// ReplaceEstimates replaces the estimated cost of a recovery with the actual cost, and reports whether it did so. The
// cost is the number of keys that each key space has burned (discarded because they may have been issued), and the
// number that it has left.
//
// The parameters "before" and "after" are the node's key counts from before and after the recovery. They come from a
// dry run of the node's log. Equal counts mean that the dry run did not reach the recovery's entry, so the estimates
// stay. That happens if an earlier entry restores a backup, because a dry run stops at such an entry.
func ReplaceEstimates(costs []FloorCost, before, after map[string]fsm.KeyCounts) bool {
	if maps.Equal(before, after) {
		return false
	}

	for i := range costs {
		counts := after[costs[i].Keyspace]
		costs[i].Burned = counts.Burned
		costs[i].Left = counts.Left
	}
	return true
}

// CounterRows is CostRows for costs whose estimates were replaced.
func CounterRows(t *display.Table, costs []FloorCost) {
	for _, c := range costs {
		t.Row("key space", fmt.Sprintf("%s: %s burned, %d left", c.Keyspace, display.Plural(c.Burned, "key"), c.Left))
	}
}
