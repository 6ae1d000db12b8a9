package upkeep

import (
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func (l *leader) addRecords(prefix string, count int) {
	links := make([]*pb.Command, count)
	for i := range links {
		key := fmt.Sprint(prefix, i)
		links[i] = createLink(key)
		links[i].Idempotency = &pb.IdempotencyKey{Key: key}
	}
	l.Must(links...)
}

func (l *leader) records() uint64 { return check.Must(l.Machine.State()).IdempotencyRecords }

// passHours lets the task run once in each hour.
func (l *leader) passHours(hours int) {
	for range hours {
		l.Skip(time.Hour)
		time.Sleep(expiryTick + time.Second)
	}
}

func TestRecordsExpireInFewEntries(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		parttest.Go(t, l.tasks.ExpireRecords)
		l.addRecords("old", 3*expiryStep)
		l.passHours(12)
		l.addRecords("new", 1)
		before := l.Machine.Applied()

		l.passHours(14)
		check.Equal(t, l.records(), 1)
		check.Equal(t, l.Machine.Applied()-before, 4) // one moves the clock
	})
}

func TestRecordsDoNotExpireDuringARestore(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		parttest.Go(t, l.tasks.ExpireRecords)
		l.addRecords("old", 100)
		l.Must(&pb.Command{Op: &pb.Command_BeginRestore{BeginRestore: &pb.BeginRestore{Restore: "job", Size: 1, PartSize: 1}}})

		l.passHours(26)
		check.Equal(t, l.records(), 100)
	})
}
