package health

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// justStarted is the Progress of a node that has not caught up since its start.
type justStarted struct{}

func (justStarted) CaughtUp() bool     { return false }
func (justStarted) EverCaughtUp() bool { return false }

func TestANodeBelowTheOldestCommandSetSaysWhyItWaitsAndAsksForNoVisitors(t *testing.T) {
	const reason = "the cluster still uses command set"
	for name, c := range map[string]struct {
		facts
		set          uint32
		wantVisitors bool
		wantLogged   string
	}{
		"under a leader of the previous release": {facts{leader: "n2"}, cmdset.Oldest - 1, false, reason},
		"without a majority":                     {facts{silence: time.Hour}, cmdset.Oldest - 1, false, reason},
		"after the switch, without a majority":   {facts{silence: time.Hour}, cmdset.Oldest, true, strandedRemark},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				m := newMonitor(t, c.facts)
				m.Machine = parttest.FormedCluster(t, c.set, "n1", "n2", "n3").Machine
				m.Progress = justStarted{}

				var logged strings.Builder
				ctx, cancel := context.WithTimeout(t.Context(), 3*strandedAfter)
				defer cancel()
				m.Run(ctx, hclog.New(&hclog.LoggerOptions{Output: &logged}))

				checks := m.Ready()
				caughtUp := checks[slices.IndexFunc(checks, func(c Check) bool { return c.Name == "caught-up" })]
				check.Equal(t, !caughtUp.Starting, c.wantVisitors)
				check.Equal(t, strings.Contains(caughtUp.Detail, reason), c.set < cmdset.Oldest)
				check.Contains(t, logged.String(), c.wantLogged)
				check.Equal(t, strings.Count(logged.String(), "\n"), 1)
			})
		})
	}
}
