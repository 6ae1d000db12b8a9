package serve

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	leaderCheck    = 10 * time.Second // much longer than an election
	leaderReminder = time.Minute
)

// warnWithoutLeader logs what to do while a member has no leader, until ctx ends.
func warnWithoutLeader(ctx context.Context, ready func() []cluster.Check, log hclog.Logger) {
	var since, warned time.Time
	for cancelable.Sleep(ctx, leaderCheck) {
		checks := map[string]cluster.Check{}
		for _, check := range ready() {
			checks[check.Name] = check
		}

		switch {
		case checks["leader"].OK || !checks["cluster"].OK: // a node that has not joined logs its own reason
			since = time.Time{}
		case since.IsZero():
			since = time.Now()
		case time.Since(warned) >= leaderReminder:
			warned = time.Now()
			advice := remote.AdviceNoMajority
			if checks["leader"].OtherSide {
				advice = remote.AdviceOtherSide
			}
			log.Warn("no leader, so all changes fail here: "+advice, "for_at_least", time.Since(since).Round(time.Second).String())
		}
	}
}
