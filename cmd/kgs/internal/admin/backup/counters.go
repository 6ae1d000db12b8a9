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

// useCounters replaces the figures in the result of a restore with the current counters of the key spaces.
// The result's own figures would mislead the admin: they count the keys that were issued since the backup as
// burned, and excluded keys as left. The result has one entry for each tier (the keys of one length). But the
// counters cover a whole key space, so the command prints only the entry of its last tier.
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

// ReplaceEstimates gives the costs of a recovery the figures that the counters have after it, and
// reports whether it could. It cannot if the counters do not show the recovery, because the log
// before it can only be applied by a running node.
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
