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

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Record notes in the cluster's state that log entries may have been lost just before the current entry. For
// a restore, inBackup is the backup's own list of such losses.
//
// The record prevents duplicate keys. The lost entries may have created a key space and issued its first
// keys, and an admin may create the same key space again. So from now on, every new key space skips its first
// keys, and skips more for each recorded loss.
//
// Two flags make new key spaces skip further. Set jumps if the leaders that wrote the lost entries may
// themselves have skipped a random number of keys. Set autoFloor if the admin asked for a very wide safety
// margin, with --floor auto.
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

// RecordOther is like [Record], for a restore that merges a backup into this cluster. The backup normally comes
// from another cluster, which may have gone on to issue keys after the backup. This cluster will never see those
// later log entries, so RecordOther counts them as a loss. The number of losses matters because a new key space
// skips more of its first keys for each loss.
//
// The new count is the backup's count plus one, unless this cluster's count is higher already. For example, a
// backup that lists 2 losses raises this cluster's count from 0 to 3. Merging a second such backup leaves the count
// at 3, whereas Record would raise it to 4.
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

// LastRecovery returns the log index of the latest recovery or restore that may have lost log entries, or 0
// if there was none.
//
// Callers use it to decide whether a key may be made available again. A key that was reserved before this
// index must stay used. A lost entry may have issued the key or created a link under it, so reusing the key
// could issue it twice.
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
		// Two logs can have different entries at the same index. For example, the backup ends with entry 50,
		// written in term 3. The cluster was later recovered from n3, which had missed term 3, and whose log
		// ended with an uncommitted entry 50 from term 2 (own.LastTerm). Both logs reach index 50, but they share
		// at most the entries up to 49.
		if backup.Term > own.LastTerm {
			until = min(until, backup.Index-1)
		}
	}
	return until
}

// firstDifferentBreaks finds where the histories of two logs diverge. a and b list the places at which each
// log lost entries, oldest first. The result is the first pair of elements that differ in index or time, with
// nil for a list that has ended. If the lists are equal, both results are nil.
//
// The time matters because two unrelated losses can happen at the same index.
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

// IsAhead reports whether a backup of this cluster contains log entries that the cluster has since lost. In
// that case, the cluster cannot know which keys it issued after the backup. index is the index of the
// cluster's last log entry.
//
// Any of three signs shows such a loss: the backup's log is longer than the cluster's, its counter of
// key reservations (NextLease) is higher, or the two logs diverge before the end of the backup.
func IsAhead(backup *pb.BackupHeader, state *pb.ClusterState, index uint64) bool {
	return IsLonger(backup, index, state.EmptyEntries) ||
		backup.NextLease > state.NextLease ||
		SharedUntil(state, backup) < backup.Index
}

// IsLonger reports whether a backup's log is longer than the cluster's log, either in total or without counting
// empty entries. The argument index is the index of the cluster's last entry, and the argument empty is the number
// of empty entries in the cluster's log.
//
// The second comparison is needed because an idle leader writes empty entries, which could hide a loss. For
// example, a backup ends at index 1,000, and the disks are rolled back to index 900. After an idle day, the
// log has reached index 1,140, but it still lacks 100 entries of the backup.
func IsLonger(backup *pb.BackupHeader, index, empty uint64) bool {
	return backup.Index > index || backup.Index+empty > index+backup.EmptyEntries
}

// LogID returns a hash that identifies the history of this cluster's log. The hash differs between clusters,
// and changes with every recovery or restore that may have lost log entries. It is 0 if the cluster's command
// set (the version of its log commands) is below 3.
//
// After such a loss, new entries can reuse the indexes of the lost ones. So package changelog identifies each
// change of a link by this hash as well as by its log index.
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
