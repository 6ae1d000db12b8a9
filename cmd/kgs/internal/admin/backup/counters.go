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

// useCounters corrects the numbers of burned (discarded) and remaining keys that the command prints after a
// restore. The numbers in done would mislead the admin: keys that were issued after the backup count as burned,
// and keys that an admin has excluded count as remaining. So useCounters fetches each key space's current
// counters from the cluster, and copies them into done.
//
// done has one entry for each key length of a key space, but the counters are totals for the whole key space. The
// command therefore prints only the entry for the longest keys.
//
// JSON output stays as the API sent it. If the counters cannot be read, useCounters only warns, because the
// restore itself succeeded.
func useCounters(ctx context.Context, s *remote.Session, done *client.Restored) {
	if s.Out.JSON || len(done.Keyspaces) == 0 {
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
		for i := range done.Keyspaces {
			if k := &done.Keyspaces[i]; k.Name == space.Name {
				k.Burned = space.Burned
				k.Left = space.Left
			}
		}
	}
}

// isLastTier reports whether all[i] is the last tier of its key space.
func isLastTier(all []client.RestoredKeyspace, i int) bool {
	return !slices.ContainsFunc(all[i+1:], func(k client.RestoredKeyspace) bool { return k.Name == all[i].Name })
}

// ReplaceEstimates updates costs after a recovery. costs holds estimates of how many keys the recovery burns
// (discards) in each key space, and how many remain. ReplaceEstimates overwrites the estimates with the actual
// counts, and reports whether it did so.
//
// before and after are the key counts from before and after the recovery. They are equal if the stopped node
// could not compute the recovery's effect, because only a running node can apply the preceding log entries. In
// that case the estimates stay.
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
