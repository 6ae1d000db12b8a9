package identity

import (
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The first entry of a log lists the founding members by id, and the table of nodes gets their disks
// only a few entries later. A node that stopped in between could return after years, take an emptied
// founder for the member, and form the cluster again with its vote.
//
// So the first entry also names the disks that the founder has surveyed. They are in its Extensions,
// which every release stores and passes on, so no node has the list without them. They have the form of
// an entry with the command PutNode for each, and count for the roster as if they were one.

// SetFounders sets the members that the first entry will name. Call it before raft's bootstrap.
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

// FSM returns the machine for raft to use. It takes no snapshot before the state has the founders,
// because that would replace the first entry.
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
