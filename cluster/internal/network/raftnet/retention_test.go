package raftnet

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// retentionRig is a leader's log with the entries 1 to 100.
type retentionRig struct {
	*retention
	t   *testing.T
	log snapshotLog
}

func newRetentionRig(t *testing.T) retentionRig {
	s := newRetention(newUnreachablePeers().isWanted)
	log := snapshotLog{raft.NewInmemStore(), s, new(atomic.Pointer[raftlog.Position])}
	check.NoError(t, log.StoreLogs(logtest.Batch(1, 100, 1)))
	return retentionRig{s, t, log}
}

func (r retentionRig) choose(to raft.ServerID, snapshot uint64) *retainedLog {
	k, err := r.begin(to, 1, snapshot)
	check.NoError(r.t, err)
	return k
}

func (r retentionRig) first() uint64 {
	first, err := r.log.FirstIndex()
	check.NoError(r.t, err)
	return first
}

// compact asks to delete the log up to last, and returns where it begins afterwards.
func (r retentionRig) compact(last uint64) uint64 {
	check.NoError(r.t, r.log.DeleteRange(r.first(), last))
	return r.first()
}

func TestLogIsKeptForASnapshotUnderWay(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r := newRetentionRig(t)
		check.Equal(t, r.compact(10), 11)

		a, b := r.choose("a", 20), r.choose("b", 30)
		time.Sleep(24 * time.Hour)
		check.Equal(t, r.compact(50), 20)

		// One node installs its snapshot, and falls silent.
		r.end(a, true, 0)
		time.Sleep(retainAfter)
		check.Equal(t, r.compact(50), 20)
		time.Sleep(time.Second)
		check.Equal(t, r.compact(50), 30)

		// The other one fails.
		r.end(b, false, 0)
		check.Equal(t, r.compact(50), 51)
	})
}

func TestLogIsKeptUntilTheNodeHasCaughtUp(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r := newRetentionRig(t)
		k := r.choose("a", 20)
		r.acknowledged("a", logtest.Batch(1, 30, 1)) // from before the snapshot
		check.Equal(t, r.compact(75), 20)

		r.end(k, true, 0)
		for sent := uint64(21); sent <= 70; sent += 10 {
			time.Sleep(retainAfter - time.Second)
			r.acknowledged("a", logtest.Batch(sent, sent+9, 1))
			r.acknowledged("b", logtest.Batch(90, 99, 1))
			r.acknowledged("a", nil)
			check.Equal(t, r.compact(75), sent+9)
		}

		// From now on, it is a follower like any other.
		r.acknowledged("a", logtest.Batch(71, 80, 1))
		r.caughtUp("a")
		check.Equal(t, r.compact(75), 76)
		check.Equal(t, r.compact(90), 91)
	})
}

func TestACompactionDoesNotOvertakeANodeThatHasPassedTheLastOne(t *testing.T) {
	r := newRetentionRig(t)
	r.end(r.choose("a", 20), true, 0)
	r.compact(50)

	r.acknowledged("a", logtest.Batch(21, 60, 1))
	check.Equal(t, r.hasSurplus(), true)
	check.Equal(t, r.compact(70), 60)

	r.acknowledged("a", logtest.Batch(61, 80, 1))
	check.Equal(t, r.compact(75), 76)
	check.Equal(t, r.compact(90), 80)
}

// backlog is the log of half an hour with 10,000 links a second.
const backlog = 1800 * 10_000 * 200

func TestLogIsNotKeptForANodeThatFallsBehind(t *testing.T) {
	const snapshot = backlog / 10
	r := newRetentionRig(t)
	k := r.choose("a", 20)
	r.logged.Add(backlog)
	check.Equal(t, r.compact(50), 20)

	r.end(k, true, snapshot)
	r.logged.Add(snapshot)
	check.Equal(t, r.compact(50), 20)

	r.logged.Add(1)
	check.Equal(t, r.compact(50), 51)
}

func TestKeptLogDoesNotFillTheDisk(t *testing.T) {
	r := newRetentionRig(t)
	r.room = func(bytes int64) error {
		if bytes > backlog {
			return disk.ErrFull
		}
		return nil
	}

	r.choose("a", 20)
	r.logged.Add(backlog)
	check.Equal(t, r.compact(50), 20)

	r.logged.Add(1)
	check.Equal(t, r.compact(50), 51)
}

// On a full disk, no writes arrive that would make raft compact the log.
func TestKeptLogIsSurplusOnAFullDisk(t *testing.T) {
	r := newRetentionRig(t)
	r.choose("a", 20)
	r.logged.Add(backlog)
	r.compact(50)
	check.Equal(t, r.hasSurplus(), false)

	r.room = func(int64) error { return disk.ErrFull }
	check.Equal(t, r.hasSurplus(), true)
	check.Equal(t, r.compact(50), 51)
	check.Equal(t, r.hasSurplus(), false)
}

// Raft keeps waiting for a node that hangs, even after it was removed, so the transfer never ends.
func TestLogIsNotKeptForARemovedNodeOrByAFormerLeader(t *testing.T) {
	for _, installed := range []bool{false, true} {
		r := newRetentionRig(t)
		a, b := r.choose("a", 20), r.choose("b", 30)
		if installed {
			r.end(a, true, 0)
			r.end(b, true, 0)
		}
		check.Equal(t, r.compact(50), 20)

		// One node is removed.
		r.wanted = func(id raft.ServerID, _ uint64) bool { return id != "a" }
		check.Equal(t, r.hasSurplus(), true)
		check.Equal(t, r.compact(50), 30)

		// The term ends.
		r.wanted = func(_ raft.ServerID, term uint64) bool { return term > b.term }
		check.Equal(t, r.hasSurplus(), true)
		check.Equal(t, r.compact(50), 51)
	}
}

// In a burst, more than the trailing entries arrive while the state is flushed for a snapshot.
func TestLastEntryOfTheNewestSnapshotIsKept(t *testing.T) {
	r := newRetentionRig(t)
	r.log.snapshot.Store(&raftlog.Position{Index: 50, Term: 1})
	check.Equal(t, r.compact(50), 50)
}

func TestASnapshotWhoseLogIsGoneIsNotSent(t *testing.T) {
	r := newRetentionRig(t)
	r.compact(50)
	_, err := r.begin("a", 1, 20)
	check.ErrorIs(t, err, errOvertaken)
}

func TestAnEarlierAttemptDoesNotReleaseTheLog(t *testing.T) {
	r := newRetentionRig(t)
	earlier := r.choose("a", 20)
	r.choose("a", 30)
	r.end(earlier, false, 0)
	check.Equal(t, r.compact(50), 30)
}

// Truncations by raft and after a snapshot from another node also apply to the retained log.
func TestKeptLogIsTruncated(t *testing.T) {
	r := newRetentionRig(t)
	r.choose("a", 20)

	check.NoError(t, r.log.DeleteRange(60, 100))
	last, err := r.log.LastIndex()
	check.NoError(t, err)
	check.Equal(t, last, 59)

	check.NoError(t, raftlog.Clear(r.log.LogStore))
	check.Equal(t, r.first(), 0)
}

// No acknowledged entry may follow that would move the start.
func TestTheLogIsRetainedFromWhereTheSnapshotReallyEnds(t *testing.T) {
	r := newRetentionRig(t)
	k := r.choose("a", 20)
	r.skip(k, 50)
	r.end(k, true, 0)

	check.NoError(t, r.log.DeleteRange(1, 60))
	check.Equal(t, r.first(), 50)
}
