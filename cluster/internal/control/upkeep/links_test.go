package upkeep

import (
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func (l *leader) addExpiring(prefix string, count int, ttl time.Duration) {
	links := make([]*pb.Command, count)
	for i := range links {
		links[i] = createLink(fmt.Sprint(prefix, i))
		links[i].GetCreateLink().Ttl = ttl.Milliseconds()
	}
	l.Must(links...)
}

func (l *leader) keepForADay() {
	l.Must(&pb.Command{Op: &pb.Command_SetRetention{SetRetention: &pb.SetRetention{ExpiredKept: int64(fsm.ShortestRetention)}}})
}

func (l *leader) links() uint64 { return check.Must(l.Machine.State()).Links }

func TestAQuietClusterDeletesDueLinksAndWritesNothingElse(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		parttest.Go(t, l.tasks.ExpireLinks)
		l.keepForADay()
		l.addExpiring("due", 3*linkStep, time.Hour)
		l.addExpiring("kept", 1, 100*time.Hour)
		before := l.Machine.Applied()

		l.passHours(24)
		check.Equal(t, l.Machine.Applied(), before)

		l.passHours(3)
		check.Equal(t, l.links(), 1)
		check.Equal(t, l.Machine.Applied()-before, 4) // one moves the clock

		l.passHours(48)
		check.Equal(t, l.Machine.Applied()-before, 4)
	})
}

func TestLinksDoNotExpireDuringARestore(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		parttest.Go(t, l.tasks.ExpireLinks)
		l.keepForADay()
		l.addExpiring("due", 100, time.Hour)
		l.Must(&pb.Command{Op: &pb.Command_BeginRestore{BeginRestore: &pb.BeginRestore{Restore: "job", Size: 1, PartSize: 1}}})

		l.passHours(28)
		check.Equal(t, l.links(), 100)
	})
}
