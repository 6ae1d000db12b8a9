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

// useCounters replaces the figures of a restore with the counters of its key spaces. The result of
// a restore counts positions, so it calls the keys that were issued since the backup burned, and
// excluded keys left. The counters cover all lengths of a key space, so the last one gets them.
//
// The restore has succeeded even if the counters cannot be read, so that is only a warning.
func useCounters(ctx context.Context, s *remote.Session, done *client.Restored) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	counted := slices.Clone(done.Keyspaces)
	for i := range counted {
		k := &counted[i]
		k.Burned = 0
		k.Left = 0
		if !isLastLength(counted, i) {
			continue
		}

		space, err := s.Keyspace(ctx, k.Name)
		if err != nil {
			fmt.Fprintf(s.Stderr, "warning: cannot read the counters, so the burned keys include issued ones, and those left excluded ones: %s\n",
				display.OneLine(err))
			return
		}
		k.Burned = space.Burned
		k.Left = space.Left
	}
	done.Keyspaces = counted
}

// isLastLength reports whether all[i] is the last length of its key space.
func isLastLength(all []client.RestoredKeyspace, i int) bool {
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
		t.Row("key space", fmt.Sprintf("%s: %d keys burned, %d left", c.Keyspace, c.Burned, c.Left))
	}
}
