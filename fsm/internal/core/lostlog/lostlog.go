// Package lostlog records where a cluster's log has lost entries. It owns the field Recoveries
// of the cluster's state.
//
// The end of a log can be lost in two ways. A recovery continues with one node, whose log may
// be shorter than those of the others. Or a new cluster restores the backup of a cluster that
// kept running afterwards. The lost entries may have issued keys and created links. So the
// state records each such break in the log, and backups include the breaks.
package lostlog

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Record adds a break at the current entry to state. backup holds the breaks of a restored
// backup, if any. The break gets the entry's time, because the machine's clock stands still
// while it is ahead.
func Record(tx *txn.Txn, state *pb.ClusterState, backup []*pb.Recovery, jumps, autoFloor bool) {
	last := tx.Last
	r := &pb.Recovery{Index: tx.Index, Time: tx.Time, LastIndex: last.Index, LastTerm: last.Term}
	if own, theirs := Losses(state.Recoveries), Losses(backup); tx.Uses(cmdset.CountedLosses) {
		r.Losses = &pb.Losses{
			Count:     max(own.Count, theirs.Count) + 1,
			Jumps:     jumps || own.Jumps || theirs.Jumps,
			AutoFloor: autoFloor || own.AutoFloor || theirs.AutoFloor,
		}
	}
	state.Recoveries = append(state.Recoveries, r)
}

// RecordOther is Record for a cluster that has lost nothing itself, but merges a backup of
// another log. Only the end of that log counts as lost, so several backups of one cluster count
// once.
func RecordOther(tx *txn.Txn, state *pb.ClusterState, backup []*pb.Recovery, jumps, autoFloor bool) {
	count := max(Losses(state.Recoveries).Count, Losses(backup).Count+1)
	Record(tx, state, backup, jumps, autoFloor)
	Losses(state.Recoveries).Count = count
}

// Losses sums up the breaks of a log.
func Losses(all []*pb.Recovery) *pb.Losses {
	if n := len(all); n > 0 && all[n-1].Losses != nil {
		return all[n-1].Losses
	}
	return &pb.Losses{Count: uint64(len(all))}
}

// LastRecovery returns the index of the latest break in the log, or 0.
func LastRecovery(state *pb.ClusterState) uint64 {
	if n := len(state.Recoveries); n > 0 {
		return state.Recoveries[n-1].Index
	}
	return 0
}

// SharedUntil returns the last index, at most the backup's, up to which this cluster and the
// backup can have the same log. It also compares terms: the survivor of a recovery may have had
// uncommitted entries that a later leader replaced.
func SharedUntil(state *pb.ClusterState, h *pb.BackupHeader) uint64 {
	if h.ClusterId != state.ClusterId {
		return 0
	}

	until := h.Index
	for i := range max(len(state.Recoveries), len(h.Recoveries)) {
		own, theirs := recoveryAt(state.Recoveries, i), recoveryAt(h.Recoveries, i)
		if own.GetIndex() == theirs.GetIndex() && own.GetTime() == theirs.GetTime() {
			continue
		}

		for _, r := range []*pb.Recovery{own, theirs} {
			if r != nil {
				until = min(until, r.LastIndex)
			}
		}

		if own != nil && h.Term > own.LastTerm {
			until = min(until, h.Index-1)
		}
		break
	}

	return until
}

func recoveryAt(all []*pb.Recovery, i int) *pb.Recovery {
	if i < len(all) {
		return all[i]
	}
	return nil
}

// IsAhead reports whether a backup of this cluster contains entries that are missing from its
// log up to index. If so, the entries written after the backup are lost too.
func IsAhead(h *pb.BackupHeader, state *pb.ClusterState, index uint64) bool {
	return h.Index > index || h.NextLease > state.NextLease || SharedUntil(state, h) < h.Index
}

// Mark returns a hash that identifies this log in the IDs of changes. It differs between
// clusters, and changes with each break. It is 0 before version 3 of the command set.
func Mark(state *pb.ClusterState) uint32 {
	if cmdset.Of(state) < cmdset.Recoveries {
		return 0
	}
	sum := sha256.New()
	sum.Write([]byte(state.ClusterId))
	for _, r := range state.Recoveries {
		sum.Write(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, r.Index), uint64(r.Time)))
	}
	return max(binary.BigEndian.Uint32(sum.Sum(nil)), 1)
}
