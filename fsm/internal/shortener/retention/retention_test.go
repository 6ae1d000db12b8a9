package retention

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

func TestPeriods(t *testing.T) {
	for period, want := range map[Period]bool{0: false, Shortest - 1: false, Shortest: true, Longest: true, Longest + 1: false, Forever: true} {
		txntest.Equal(t, period.IsValid(), want)
	}
	txntest.Equal(t, Of(&pb.ClusterState{}), Month)
	link := &pb.Link{ExpiresAt: 7}
	txntest.Equal(t, Month.DeletesAt(link), 2_592_000_007)
	txntest.Equal(t, Month.Cutoff(2_592_000_007), 7)
	txntest.Equal(t, Month.DeletesAt(&pb.Link{}), 0)
	txntest.Equal(t, Forever.DeletesAt(link), 0)
	txntest.Equal(t, Forever.Cutoff(-5) < 0, true) // a clock before 1970 must not make it overflow
}

func TestAShorterPeriodDeletesLinksOnlyByForce(t *testing.T) {
	log := txntest.New(t)
	set := func(want pb.Code, period Period, force bool) string {
		t.Helper()
		return log.Expect(want, func() *pb.Result {
			return Set(&log.Tx, &pb.SetRetention{ExpiredKept: int64(period), Force: force})
		}).Detail
	}
	expire := func(links int, ago Period) {
		log.Apply(func() {
			for i := range links {
				log.Tx.Batch.Put(store.LinkExpiry, schema.TimeKey(log.Now-int64(ago), fmt.Append(nil, i)), nil)
			}
		})
	}
	set(pb.Code_INVALID, Shortest-1, true)
	set(pb.Code_OK, Forever, false)
	expire(2, 100*day)
	expire(maxCounted, 50*day)
	set(pb.Code_OK, 100*day+1, false)
	txntest.Equal(t, set(pb.Code_LINKS_DUE, 100*day, false), "2")
	txntest.Equal(t, set(pb.Code_LINKS_DUE, Month, false), "1000 or more")
	txntest.Equal(t, Of(log.Tx.State), 100*day+1)
	set(pb.Code_OK, Month, true)
	set(pb.Code_OK, Month+1, false) // a longer one deletes nothing, although links are due
}

func TestARestoreKeepsTheLongerValidPeriod(t *testing.T) {
	for _, c := range []struct{ own, backup, want Period }{
		{0, 0, 0}, {0, Forever, Forever}, {Forever, Month, Forever}, {Month, Longest + 1, Month},
	} {
		txntest.Equal(t, Restored(&pb.ClusterState{ExpiredKept: int64(c.own)}, &pb.BackupHeader{ExpiredKept: int64(c.backup)}), int64(c.want))
	}
}
