// Package lostlog records where a cluster's log has lost entries. It owns the field Recoveries
// of the cluster's state.
//
// The end of a log can be lost in two ways. In a recovery, the cluster continues from one surviving node,
// whose log may be shorter than the logs of the lost nodes. In a restore, a new cluster loads a backup,
// although the original cluster kept running after the backup.
//
// The lost entries may have issued keys and created links. So the state records each place where entries may
// be missing. Such a place is called a break, and is stored as a pb.Recovery. Backups include the breaks.
package lostlog

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Record adds a break to state: entries may have been lost just before the current entry. If the caller is
// restoring a backup, inBackup has the backup's breaks.
//
// The lost entries may have created a key space and issued its keys. So every key space that is created later
// burns a margin of positions for each loss (see package burn). Two arguments widen that margin. Set jumps if
// the lost leaders may have skipped positions (see package jump). Set autoFloor if the admin chose --floor
// auto.
func Record(tx *txn.Txn, state *pb.ClusterState, inBackup []*pb.Recovery, jumps, autoFloor bool) {
	// The entry's time distinguishes two breaks at the same index. state.Clock might not, because
	// it stands still while it is ahead of the entries' times.
	recovery := &pb.Recovery{
		Index:     tx.Index,
		Time:      tx.Time,
		LastIndex: tx.Last.Index,
		LastTerm:  tx.Last.Term,
	}

	// The new break sums up all losses so far, including those that the backup knows of. Older
	// command sets store no sum, and Losses then counts the breaks.
	if tx.Uses(cmdset.CountedLosses) {
		own, theirs := Losses(state.Recoveries), Losses(inBackup)
		recovery.Losses = &pb.Losses{
			Count:     max(own.Count, theirs.Count) + 1,
			Jumps:     jumps || own.Jumps || theirs.Jumps,
			AutoFloor: autoFloor || own.AutoFloor || theirs.AutoFloor,
		}
	}

	state.Recoveries = append(state.Recoveries, recovery)
}

// RecordOther is like Record, for a cluster that has lost nothing itself but merges a backup of another log
// into its state. Only the entries that followed the backup in that log count as lost. So restoring several
// backups of the same cluster counts as one loss.
func RecordOther(tx *txn.Txn, state *pb.ClusterState, backup []*pb.Recovery, jumps, autoFloor bool) {
	count := max(Losses(state.Recoveries).Count, Losses(backup).Count+1)
	Record(tx, state, backup, jumps, autoFloor)

	// Losses returns the sum in the new break itself, so this corrects what Record has counted.
	Losses(state.Recoveries).Count = count
}

// Losses returns the summary of all breaks of a log, which the last break stores. Command sets before
// CountedLosses store no summary, and then each break counts as one loss.
func Losses(all []*pb.Recovery) *pb.Losses {
	if n := len(all); n > 0 && all[n-1].Losses != nil {
		return all[n-1].Losses
	}
	return &pb.Losses{Count: uint64(len(all))}
}

// LastRecovery returns the log index of the latest break, or 0 if the log never lost entries.
//
// Keys that were leased before that index must never become unused again, because a lost entry may have bound
// or issued them.
func LastRecovery(state *pb.ClusterState) uint64 {
	if n := len(state.Recoveries); n > 0 {
		return state.Recoveries[n-1].Index
	}
	return 0
}

// SharedUntil returns the last index, at most the backup's, up to which this cluster and the
// backup can have the same log. A restore treats the changes after that index as undone.
func SharedUntil(state *pb.ClusterState, backup *pb.BackupHeader) uint64 {
	if backup.ClusterId != state.ClusterId {
		return 0
	}

	// The two logs diverge where one has a break that the other lacks. LastIndex and LastTerm are
	// those of the entry before a break.
	own, theirs := firstDifferentBreaks(state.Recoveries, backup.Recoveries)

	until := backup.Index
	if theirs != nil {
		until = min(until, theirs.LastIndex)
	}
	if own != nil {
		until = min(until, own.LastIndex)
		// If this log had not reached the backup's term before its break, it cannot contain the backup's last
		// entry. It may have a different entry at the same index: the survivor of a recovery can have
		// uncommitted entries that a later leader replaced.
		if backup.Term > own.LastTerm {
			until = min(until, backup.Index-1)
		}
	}
	return until
}

// firstDifferentBreaks compares the breaks of two logs in order, and returns the first pair that differs. If
// one log runs out of breaks first, its result is nil. If the lists are equal, both results are nil. Two
// unrelated breaks can have the same index, so the function also compares their times.
func firstDifferentBreaks(a, b []*pb.Recovery) (inA, inB *pb.Recovery) {
	for i := range max(len(a), len(b)) {
		inA, inB = recoveryAt(a, i), recoveryAt(b, i)
		if inA.GetIndex() != inB.GetIndex() || inA.GetTime() != inB.GetTime() {
			return inA, inB
		}
	}
	return nil, nil
}

func recoveryAt(all []*pb.Recovery, i int) *pb.Recovery {
	if i < len(all) {
		return all[i]
	}
	return nil
}

// IsAhead reports whether a backup of this cluster contains entries that the cluster's log, which ends at
// index, has lost. In that case, any entries that were written after the backup are lost too. Each of these
// proves the loss: the backup has a higher index, the backup has used more lease ids, or the two logs diverge
// before the backup's last entry.
func IsAhead(backup *pb.BackupHeader, state *pb.ClusterState, index uint64) bool {
	return backup.Index > index ||
		backup.NextLease > state.NextLease ||
		SharedUntil(state, backup) < backup.Index
}

// LogID returns a hash that identifies this log. The hash differs between clusters, and changes whenever
// Record notes that entries may have been lost. It is 0 before command set 3.
//
// Package changelog includes the hash in the ID of each change of a link. A log index alone would be
// ambiguous, because after a recovery the same index can belong to a different entry.
func LogID(state *pb.ClusterState) uint32 {
	if cmdset.Of(state) < cmdset.Recoveries {
		return 0
	}

	identity := []byte(state.ClusterId)
	for _, recovery := range state.Recoveries {
		identity = binary.BigEndian.AppendUint64(identity, recovery.Index)
		identity = binary.BigEndian.AppendUint64(identity, uint64(recovery.Time))
	}

	// 0 is reserved for command sets without a log id.
	sum := sha256.Sum256(identity)
	return max(binary.BigEndian.Uint32(sum[:]), 1)
}
