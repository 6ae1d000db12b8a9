package identity

import (
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Raft's first log entry lists the founders (the initial members) only by id and address. The table of nodes
// gets their disk ids a few entries later. Suppose that n3 stops in between, and returns after n2 has lost
// its data. n3 would accept the empty n2 as a founder, win its vote, and form the cluster a second time.
//
// So the first entry also carries the founders' disk ids, which the bootstrapping node collected beforehand.
// They are in the entry's Extensions, which every release stores and replicates, so no node has the entry
// without them. They are encoded as one PutNode command per founder, and the roster reads them like the
// commands of any other entry.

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
