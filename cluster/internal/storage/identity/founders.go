package identity

import (
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This file adds the disk ids of the founders (the cluster's first members) to the first log entry. A disk id
// is the random id of a data directory. Raft itself lists the founders only by node id and address, and kgs
// registers their disk ids a few entries later.
//
// Without the addition, the cluster could be formed twice. For example, n3 stops right after the first entry,
// and comes back after n2 has lost its data. n3 would take the empty n2 for a founder, and win an election
// with its vote.

// SetFounders sets the members that the first entry will name. Call it before raft's bootstrap.
//
// The list goes into the entry's Extensions field. Every release stores and replicates that field, so no node
// has the entry without the list. Each member is encoded as a PutNode command, so that the roster can read
// the first entry like any other.
func (r *Roster) SetFounders(founders []*pb.Node) error {
	var entry pb.Entry
	for _, row := range founders {
		entry.Commands = append(entry.Commands, &pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: row}}})
	}

	encoded, err := proto.Marshal(&entry)
	r.founders.Store(&encoded)
	return err
}

// Log returns the log for raft to use, which adds the founders to the first entry.
func (r *Roster) Log(log raft.LogStore) raft.LogStore { return foundingLog{log, r} }

type foundingLog struct {
	raft.LogStore
	roster *Roster
}

// StoreLog is only called by raft's bootstrap.
func (l foundingLog) StoreLog(entry *raft.Log) error {
	if founders := l.roster.founders.Load(); founders != nil && entry.Index == 1 {
		entry.Extensions = *founders
	}
	return l.LogStore.StoreLog(entry)
}

// FSM returns the state machine for raft to use. It refuses to take a snapshot until the state has the
// founders, because the snapshot would replace the first entry.
func (r *Roster) FSM(machine raft.BatchingFSM) raft.BatchingFSM { return foundingFSM{machine, r} }

type foundingFSM struct {
	raft.BatchingFSM
	roster *Roster
}

func (f foundingFSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.roster.machine.ClusterID() == "" {
		return nil, raft.ErrNothingNewToSnapshot
	}
	return f.BatchingFSM.Snapshot()
}

// commandsIn returns the encoded commands of a log entry, or nil.
func commandsIn(entry *raft.Log) []byte {
	switch entry.Type {
	case raft.LogCommand:
		return entry.Data
	case raft.LogConfiguration:
		return entry.Extensions
	}
	return nil
}
