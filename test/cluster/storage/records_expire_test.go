package storage

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Only the disk limits the idempotency records, so they must go away although no client writes, or can write.
func TestP16_RecordsExpireWithoutWrites(t *testing.T) {
	for name, free := range map[string]uint64{"idle": harness.DiskRoomy, "full disks": harness.DiskFull} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) { testRecordsExpire(t, free) })
		})
	}
}

func testRecordsExpire(t *testing.T, free uint64) {
	var ahead atomic.Int64
	disks := &harness.SizedDisks{}
	c := harness.Start(t, 3, func(cfg *cluster.Config) {
		harness.RareHeartbeats(cfg)
		cfg.Disk = disks.Of(cfg.NodeID)
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	c.WaitNewestCommands(t)
	node := c.Node(c.WaitLeader())

	requests := make([]cluster.CreateRequest, 1000)
	for i := range requests {
		requests[i].Create = harness.LinkTo("http://example.com/")
		requests[i].Idempotency = harness.Idem(fmt.Sprint(i))
	}
	for _, outcome := range node.CreateLinks(harness.Patient(t), requests) {
		check.NoError(t, outcome.Err)
	}
	disks.Fill(free, c.Up()...)

	recordsAfter := func(jump time.Duration) uint64 {
		ahead.Add(int64(jump))
		time.Sleep(130 * time.Second) // the leader may still doubt its clock at the first of two attempts
		return check.Must(node.Machine().State()).IdempotencyRecords
	}
	check.Equal(t, recordsAfter(fsm.IdempotencyKept), 1000)
	check.Equal(t, recordsAfter(time.Hour), 0)

	c.WaitEqual(t)
	check.Equal(t, harness.CountLinks(t, node), 1000)
}
