package fsm

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func expireRecords(limit uint32) *pb.Command { return cmd(&pb.ExpireRecords{Limit: limit}) }

// addRecords applies one entry in which each command leaves a record.
func (d *driver) addRecords(count int) {
	commands := make([]*pb.Command, count)
	for i := range commands {
		key := fmt.Sprintf("link-%d-%d", d.index, i)
		commands[i] = idempotent(alias(key), key)
	}
	d.apply(commands...)
}

// records returns the number of records, on which both tables and the counter must agree.
func (d *driver) records() int {
	d.t.Helper()
	count := d.count(store.Idempotency)
	check.Equal(d.t, d.count(store.IdempotencyExpiry), count)
	check.Equal(d.t, check.Must(d.m.State()).IdempotencyRecords, uint64(count))
	return count
}

func TestP16_UpgradeEndsTheLimitOnRecords(t *testing.T) {
	d := driverOf(t, 16)
	d.m.tx.State.IdempotencyRecords = MaxIdempotencyRecords
	create := idempotent(alias("next"), "create")
	d.refused(pb.Code_TOO_MANY_RECORDS, create)

	d.ok(raise(17))
	for _, c := range []*pb.Command{create, idempotent(generate(digits, 1), "generate"), idempotent(deleteLink("next"), "delete")} {
		check.False(t, d.ok(c).Replayed, "the result is a replay")
		check.True(t, d.ok(c).Replayed, "the retry is a replay")
	}
}

// No rate of writes lets due records pile up, even if the leader proposes no ExpireRecords.
func TestEntriesDeleteMoreRecordsThanTheyAdd(t *testing.T) {
	d := newDriver(t)
	d.addRecords(2500)
	d.now += IdempotencyKept.Milliseconds()
	d.makeDue()

	for _, commands := range []int{1, 64, 1024} {
		before := d.records()
		d.addRecords(commands)
		check.Less(t, d.records(), before-commands)
	}
}

func TestExpireRecordsKeepsThoseThatAreNotDue(t *testing.T) {
	d := newDriver(t)
	d.addRecords(300)
	d.now += IdempotencyKept.Milliseconds()
	recent := idempotent(alias("recent"), "recent")
	d.ok(recent)
	check.Equal(t, d.ok(expireRecords(100)).Count, 0) // the clock may be wrong

	d.now += dueAfter.Milliseconds()
	check.Equal(t, d.ok(expireRecords(0)).Count, 0)
	check.Equal(t, d.ok(expireRecords(100)).Count, 100)

	d.ok(expireRecords(1000))
	check.Equal(t, d.records(), 1)
	check.True(t, d.ok(recent).Replayed, "the result is a replay")
}

func TestRecordsNeedExpiryOnlyIfAnEntryHelps(t *testing.T) {
	d := newDriver(t)
	isNeeded := func() bool { return check.Must(d.m.RecordsNeedExpiry(d.now)) }
	d.addRecords(300)

	for _, wait := range []int64{IdempotencyKept.Milliseconds(), dueAfter.Milliseconds()} {
		d.now += wait - 1
		check.False(t, isNeeded(), "an entry is needed early")
		d.now++
		check.True(t, isNeeded(), "an entry is needed")
		d.ok(expireRecords(0))
	}

	check.Equal(t, d.records(), 0)
	check.False(t, isNeeded(), "an entry is needed without records")
}

// A member of the previous release would stop at the command.
func TestRecordsNeedNoExpiryInVersion16(t *testing.T) {
	d := driverOf(t, 16)
	d.addRecords(1)
	check.False(t, check.Must(d.m.RecordsNeedExpiry(d.now+year)), "an entry is needed")
}

func TestPreparedRestoreBringsNoDroppedRecordsBack(t *testing.T) {
	d := newDriver(t)
	d.addRecords(300)
	d.now += IdempotencyKept.Milliseconds()
	complete := d.stageJob(d.backup(), 0)
	d.prepare()

	d.now += dueAfter.Milliseconds()
	check.Equal(t, d.ok(expireRecords(0)).Count, 300)

	d.ok(complete)
	check.Equal(t, d.records(), 1) // that of the restore
}
