// Package lostlog records where a cluster's log has lost entries. It owns the field Recoveries
// of the cluster's state.
//
// The end of a log can be lost in two ways. A recovery continues with one node, whose log may
// be shorter than those of the others. Or a new cluster restores the backup of a cluster that
// kept running afterwards. The lost entries may have issued keys and created links. So the
// state records each such break in the log, as a pb.Recovery, and backups include the breaks.
package lostlog

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Record notes in state that entries may have been lost before the current one. Such a place in the
// log is called a break. inBackup holds the breaks of a restored backup, if any.
//
// The lost entries may have created a key space and issued its keys. So a key space that is created
// later burns some of its first positions for each loss (package burn). It burns more if jumps or
// autoFloor is set. jumps says that the lost leaders may have skipped positions (package jump).
// autoFloor says that the admin has chosen the automatic floor.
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

// RecordOther is Record for a cluster that has lost nothing itself, but merges a backup of
// another log. Only the end of that log counts as lost, so several backups of one cluster count
// once.
func RecordOther(tx *txn.Txn, state *pb.ClusterState, backup []*pb.Recovery, jumps, autoFloor bool) {
	count := max(Losses(state.Recoveries).Count, Losses(backup).Count+1)
	Record(tx, state, backup, jumps, autoFloor)

	// Losses returns the sum in the new break itself, so this corrects what Record has counted.
	Losses(state.Recoveries).Count = count
}

// Losses sums up the breaks of a log. The last break has the sum, unless it is from a version
// that recorded none. Then each break counts as one loss.
func Losses(all []*pb.Recovery) *pb.Losses {
	if n := len(all); n > 0 && all[n-1].Losses != nil {
		return all[n-1].Losses
	}
	return &pb.Losses{Count: uint64(len(all))}
}

// LastRecovery returns the index of the latest break in the log, or 0.
//
// Keys that were leased before it must not become unused again, because a lost entry may have
// bound or issued them.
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
		// If this log had not reached the backup's term, it lacks the backup's last entry. It may
		// still have that index: the survivor of a recovery may have had uncommitted entries that
		// a later leader replaced.
		if backup.Term > own.LastTerm {
			until = min(until, backup.Index-1)
		}
	}
	return until
}

// firstDifferentBreaks returns the first breaks in which two logs differ. One is nil if its log
// has no further break, and both are if the logs have the same breaks. Two logs can each have a
// break of their own at the same index, so it also compares the times.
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

// IsAhead reports whether a backup of this cluster contains entries that are missing from its
// log up to index. If so, the entries written after the backup are lost too. There are three
// signs: the backup has a higher index, it has used more lease ids, or the logs part before its end.
func IsAhead(backup *pb.BackupHeader, state *pb.ClusterState, index uint64) bool {
	return backup.Index > index ||
		backup.NextLease > state.NextLease ||
		SharedUntil(state, backup) < backup.Index
}

// LogID returns a hash that identifies this log. It differs between clusters, and changes with each
// break (see Record). It is 0 before version 3 of the command set.
//
// Package changelog puts it into the ID of each change of a link. An index alone would not do,
// because it means another entry in another log.
func LogID(state *pb.ClusterState) uint32 {
	if cmdset.Of(state) < cmdset.Recoveries {
		return 0
	}

	identity := []byte(state.ClusterId)
	for _, recovery := range state.Recoveries {
		identity = binary.BigEndian.AppendUint64(identity, recovery.Index)
		identity = binary.BigEndian.AppendUint64(identity, uint64(recovery.Time))
	}

	// 0 would mean that there is no mark.
	sum := sha256.Sum256(identity)
	return max(binary.BigEndian.Uint32(sum[:]), 1)
}
