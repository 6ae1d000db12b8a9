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
// Without the disk ids in the first entry, committed entries could be lost. For example, n3 stops right after
// the first entry, while n1 and n2 commit more. Then n2 loses its data, and n3 comes back. n3 could not tell
// the empty n2 from the original. It would win an election with n2's vote, and lead without the committed
// entries.

// SetFounders sets the cluster's first members, so that the first log entry records their data directories.
// Call it before raft's bootstrap writes that entry.
//
// The list goes into the entry's Extensions field. Even older releases of kgs store and replicate that field,
// so no node has the entry without the list.
func (r *Roster) SetFounders(founders []*pb.Node) error {
	// Use the command that registers any other member, so that Roster can read the first entry like the rest.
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
