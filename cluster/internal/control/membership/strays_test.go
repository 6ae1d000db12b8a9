package membership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyARunningNodeWithALogIsAStray(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		l.Must(&pb.Command{Op: &pb.Command_RequireTokens{RequireTokens: &pb.RequireTokens{Required: true}}})
		l.Reconfigure("n3")
		parttest.Go(t, l.m.RemoveStrays)
		time.Sleep(strayTick / 2)
		for _, node := range []parttest.Node{{Down: true}, {Lag: 1000}, {Disk: "another"}} {
			l.Set("n3", node)
			time.Sleep(time.Minute)
			l.Set("n3", parttest.Node{})
			time.Sleep((strayChecks - 1) * strayTick)
			if l.row("n3").Removed {
				t.Fatalf("removed after %+v", node)
			}
		}
		time.Sleep(strayTick)
		if row := l.row("n3"); !row.Removed || !row.Barred {
			t.Errorf("the stray's row is %v, want Removed = true and Barred = true", row)
		}
		l.want("n1 n2")
	})
}

func TestAStrayThatHasJoinedMeanwhileStays(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		check.ErrorIs(t, l.m.removeStray(t.Context(), l.row("n3")), failure.ErrRefused, "has joined")
		l.want("n1 n2 n3")
	})
}
