// Package downtime guards against a rollback of all disks. After a long downtime, it pauses small key spaces
// and the redemption of vouchers, until an admin says whether the disks were rolled back. It owns the fields
// LastStamp, MaxDowntime and Pause of the cluster's state.
//
// If somebody restores last night's snapshots of all disks, the cluster forgets the keys that it issued
// today, and the vouchers that were spent. The nodes cannot tell this from a power cut that began last night.
// So kgs pauses, and asks the admin. The admin answers with the command ResumeCluster, which either just ends
// the pause, or declares a disaster (package disaster).
//
// # The rule
//
// Log entries carry the leader's time, called the stamp. Each leader also has a limit: the longest downtime that
// it accepts without asking the admin (--max-downtime). A new leader puts its limit, and the start time of its
// process, into its first stamped entry (pb.NewLeader). That entry begins a pause if all of these are true:
//
//   - The time since the previous stamp exceeds both the new leader's limit and the previous leader's limit. A
//     leader whose limit is [Never] begins no pause.
//   - The new leader's process started after the previous stamp. The leader does not judge that by its clock at
//     boot, which may have been wrong.
//   - The cluster has a small key space, or one with vouchers.
//
// # Why a rollback is noticed
//
// Suppose that the disk snapshots were taken at 02:00, and that the nodes are started from them at 14:00.
//
//  1. The last stamp in the snapshots is from 02:00 or earlier, and every process starts at 14:00. So the rule
//     holds for whichever node leads. (The rule uses stamps instead of the replicated clock, because one leader
//     with a wrong time can leave that clock far in the future.)
//  2. Nothing is issued before the new leader's first stamped entry. The leader starts with no keys in memory,
//     and every entry that leases keys or redeems a code has a stamp. An entry without a stamp (time 0) only
//     gives keys back, and neither begins a pause nor changes the last stamp.
//  3. The first stamped entry begins the pause before its commands run, and stores its stamp in the same atomic
//     write. If the entry is committed, every later leader sees the pause. If the entry is lost, the last stamp
//     is still from 02:00, and the next leader's first entry applies the rule again. So no crash or election can
//     store a new stamp without the pause.
//  4. During the pause, a small key space leases no keys and gives none to links or vouchers, and no code is
//     redeemed. A retry still gets its stored answer. That is safe even after a rollback, because the answer was
//     stored before the snapshot was taken.
//  5. Only ResumeCluster, a recovery, or a restore that is a disaster ends the pause. A second downtime does not,
//     nor does a leader with another limit.
//
// The pause discards no keys, and kgs does not store its refusals as answers for retries. So after a mere power
// cut, nothing is lost: once the admin resumes, a retry with the same idempotency key succeeds.
//
// # Why an ordinary day does not ask
//
// An idle leader writes an empty entry whenever a tenth of its limit, or an hour, has passed ([KeepAliveAfter]). So the last
// stamp is recent at a failover or a rolling restart. Even a restart that lowers --max-downtime begins no pause,
// because the rule also uses the previous leader's higher limit.
//
// During a network partition, the last stamp does grow old. But the processes started before that stamp, so no
// pause begins.
//
// # What goes unnoticed
//
// The rule misses a rollback in these cases:
//
//   - The snapshot is younger than the limit.
//   - The snapshot includes the memory of the processes, so they do not start anew.
//   - The snapshot was taken before the cluster used command set 21, or before it had a small key space.
//   - The clocks are rolled back together with the disks.
//
// Large key spaces are never paused. They rely on the new leader's random skip (package jump).
//
// Tests: the file downtime_test.go in package fsm and in test/cluster/recovery, and test/sim/mistakes.
package downtime

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Never is the limit of a leader that begins no pause. The other limits are milliseconds.
const Never = -1

// Usual is the default limit. It also stands for Never where a duration is needed.
const Usual = time.Hour

// durationOf returns a limit as a duration.
func durationOf(limit int64) time.Duration {
	if limit == Never {
		return Usual
	}
	return time.Duration(limit) * time.Millisecond
}

// KeepAliveAfter returns how long a leader with this limit may write no entry. That is at most an hour, because
// only entries sweep the stored answers of idle sessions, which may have the text of deleted links.
func KeepAliveAfter(limit int64) time.Duration { return min(durationOf(limit)/10, time.Hour) }

// isLong reports whether the leader's first entry, with the time now, ends a downtime that may hide a rollback.
func isLong(state *pb.ClusterState, leader *pb.NewLeader, now int64) bool {
	if leader == nil || leader.MaxDowntime == Never || state.LastStamp == 0 {
		return false
	}

	limit := max(durationOf(leader.MaxDowntime), durationOf(state.MaxDowntime))
	return now-state.LastStamp > limit.Milliseconds() && leader.Started > state.LastStamp
}

// Notice begins a pause if the current entry ends a long downtime. Call it before the entry's commands. isExposed
// reports whether the cluster has anything to pause.
func Notice(tx *txn.Txn, leader *pb.NewLeader, isExposed func() bool) {
	state := tx.State

	// An uninitialized cluster already waits for an admin, and has issued nothing.
	if state.Pause != nil || state.Uninitialized || !isLong(state, leader, tx.Time) || !isExposed() {
		return
	}

	state.Pause = &pb.Pause{DownSince: state.LastStamp, DownUntil: tx.Time}
	tx.Unpublished = true
}

// Stamp stores the time of the current entry, and the limit of a new leader. Call it after the entry's commands,
// so that it includes the entry that switches to command set 21.
func Stamp(tx *txn.Txn, leader *pb.NewLeader) {
	if tx.Time == 0 || !tx.Uses(cmdset.Downtimes) {
		return
	}

	tx.State.LastStamp = tx.Time
	if leader != nil {
		tx.State.MaxDowntime = leader.MaxDowntime
	}
}

// End ends the pause, and reports whether there was one.
func End(tx *txn.Txn) (wasPaused bool) {
	wasPaused = tx.State.Pause != nil
	tx.State.Pause = nil
	tx.Unpublished = true
	return wasPaused
}

// Current returns the pause that applies to the commands of the current entry, or nil. None applies behind a gap in
// a repaired log, because the lost entries may have ended the pause, or may have had newer stamps.
func Current(tx *txn.Txn) *pb.Pause {
	if tx.BehindGap {
		return nil
	}
	return tx.State.Pause
}

// Refuse returns the refusal of a command during a pause. No such refusal is stored, so its text may change.
func Refuse(code pb.Code, pause *pb.Pause) *pb.Result {
	return &pb.Result{Code: code, Detail: Explain(pause)}
}

// Explain tells an admin why the cluster is paused, and what to do. The rollback comes first, because an admin who
// tries the first advice must not repeat keys.
func Explain(pause *pb.Pause) string {
	return fmt.Sprintf("the cluster was down from %s to %s, which is longer than --max-downtime, and may mean that its disks were put back to a snapshot. "+
		"%s. If no disk was put back, as after a power cut, run 'kgs cluster resume'",
		timeText(pause.DownSince), timeText(pause.DownUntil), RollbackAdvice)
}

// RollbackAdvice says how to go on after disks were put back.
const RollbackAdvice = "After a rollback, if any node was not put back, does not answer, or is refused, " +
	"stop all nodes, and run 'kgs cluster recover --data-dir DIR --floor auto' on the one with the newest data; " +
	"otherwise run 'kgs cluster resume --rolled-back'"

func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
