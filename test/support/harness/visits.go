package harness

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// VisitsOf returns so many visits of a link at the current time.
func VisitsOf(key string, count uint64) *pb.VisitGroup {
	const quarter = 15 * 60 * 1000 // milliseconds
	now := time.Now().UnixMilli()
	return &pb.VisitGroup{
		Quarter: uint32(now / quarter),
		Keys:    []string{key},
		Counts:  []uint64{count},
		Latest:  []uint32{uint32(now % quarter)},
	}
}

// BotVisitsOf is VisitsOf for bots.
func BotVisitsOf(key string, count uint64) *pb.VisitGroup {
	group := VisitsOf(key, count)
	group.Bot = true
	return group
}

// MustVisit counts visits of links, and waits until the node has applied them.
func MustVisit(t *testing.T, n *cluster.Node, visits ...*pb.VisitGroup) {
	t.Helper()
	MustRecordVisits(t, n, visits, nil)
}

// MustRecordVisits is MustVisit with visits of unknown keys. It retries as a front end does.
func MustRecordVisits(t *testing.T, n *cluster.Node, links, missed []*pb.VisitGroup) {
	t.Helper()
	batch := &pb.RecordVisits{
		Source: rand.Uint64(),
		Number: 1,
		Links:  links,
		Missed: missed,
		Direct: true,
	}
	check.AwaitTrue(t, "the visits are counted", func() bool {
		return n.RecordVisits(t.Context(), batch) == nil && n.CatchUp(t.Context(), cluster.Linearizable) == nil
	})
}
