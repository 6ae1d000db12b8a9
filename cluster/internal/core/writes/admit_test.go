package writes

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// hookError calls a function whenever its text is read.
type hookError struct{ hook func() }

func (e *hookError) Error() string {
	e.hook()
	return "hook"
}

// The cluster may be upgraded just after the leader has found a command unsupported. The command
// has skipped the later checks by then, such as that of its token, so it must stay refused.
func TestAnUpgradeDuringAdmissionLetsNoCommandThrough(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		cluster := parttest.FormedCluster(t, 1)
		leader := &Leader{Machine: cluster.Machine, Now: time.Now}

		// The leader formats ErrUpgrade right after it has compared the command sets, so that is where
		// the test upgrades the cluster. It replaces a global, and must not run in parallel.
		original := failure.ErrUpgrade
		defer func() { failure.ErrUpgrade = original }()
		failure.ErrUpgrade = &hookError{hook: func() {
			if cluster.Machine.Version() < fsm.Version {
				raise := &pb.RaiseVersion{Version: fsm.Version}
				cluster.Must(&pb.Command{Op: &pb.Command_RaiseVersion{RaiseVersion: raise}})
			}
		}}

		cmd := &pb.Command{
			Token: "unknown",
			Op:    &pb.Command_UpdateKeyspace{UpdateKeyspace: &pb.UpdateKeyspace{}},
		}
		p := leader.prepare(t.Context(), []*pb.Command{cmd}, keyUnlessURLExists, issuer.MayWait)

		check.Equal(t, cluster.Machine.Version(), fsm.Version)
		if accepted := p.accepted(); len(accepted) != 0 {
			t.Fatalf("the leader accepted %v, want it refused", accepted)
		}
		check.ErrorIs(t, p.mergeAnswers(nil)[0].Err, failure.ErrUpgrade)
	})
}
