package raftcheck

import (
	"math"
	"reflect"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/store"
)

// Package cluster exports nothing for tests alone, so this file reaches its private fields by reflection.

// WrapLog puts a wrapper around the log that raft gets, outside any earlier one.
func WrapLog(cfg *cluster.Config, wrap func(raft.LogStore) raft.LogStore) {
	addHook(cfg, "wrapLog", wrap)
}

// WrapFSM is WrapLog for the state machine.
func WrapFSM(cfg *cluster.Config, wrap func(raft.BatchingFSM) raft.BatchingFSM) {
	addHook(cfg, "wrapFSM", wrap)
}

// WrapSnapshots is WrapLog for the snapshot store.
func WrapSnapshots(cfg *cluster.Config, wrap func(raft.SnapshotStore) raft.SnapshotStore) {
	addHook(cfg, "wrapSnapshots", wrap)
}

func addHook[T any](cfg *cluster.Config, name string, wrap func(T) T) {
	hook := field[func(T) T](cfg, name)
	earlier := *hook

	*hook = func(inner T) T {
		if earlier != nil {
			inner = earlier(inner)
		}
		return wrap(inner)
	}
}

// field returns the address of a field, which it finds by following the names. It panics if the type is not T.
func field[T any](pointer any, names ...string) *T {
	value := reflect.ValueOf(pointer)
	for _, name := range names {
		value = value.Elem().FieldByName(name)
	}
	return reflect.NewAt(value.Type(), value.Addr().UnsafePointer()).Interface().(*T)
}

// watchAppends calls f with each append that the node receives, except heartbeats.
func watchAppends(node *cluster.Node, f func(*raft.AppendEntriesRequest)) {
	hook := field[atomic.Pointer[func(*raft.AppendEntriesRequest)]](node, "transport", "appended")
	earlier := *hook.Load()

	hook.Store(new(func(request *raft.AppendEntriesRequest) {
		f(request)
		earlier(request)
	}))
}

// HoldMainLoop stops raft's main loop between two steps, until wait returns. It gives up if over is closed
// before the main loop is free.
func HoldMainLoop(node *cluster.Node, over <-chan struct{}, wait func()) {
	// Raft ignores a heartbeat of term 0, but waits until somebody takes its answer.
	answer := make(chan raft.RPCResponse)
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}

	select {
	case *field[chan raft.RPC](node, "transport", "requests") <- raft.RPC{Command: heartbeat, RespChan: answer}:
		wait()
		<-answer
	case <-over:
	}
}

// realNode implements inside.
type realNode struct {
	raft    *raft.Raft
	log     raft.LogStore
	db      *store.DB
	machine *fsm.Machine
}

func lookInside(node *cluster.Node) realNode {
	return realNode{
		raft:    *field[*raft.Raft](node, "raft"),
		log:     *field[raft.LogStore](node, "dir", "Logs"),
		db:      *field[*store.DB](node, "dir", "DB"),
		machine: node.Machine(),
	}
}

func (n realNode) term() uint64 { return n.raft.CurrentTerm() }

func (n realNode) leads() bool { return n.raft.State() == raft.Leader }

func (n realNode) lastIndex() uint64 {
	last, err := n.log.LastIndex()
	if err != nil { // a write hangs, and the disk has to tell
		return math.MaxUint64
	}
	return last
}

func (n realNode) servers() []raft.Server { return n.raft.GetConfiguration().Configuration().Servers }

func (n realNode) state() position {
	applied := n.db.Applied()
	return position{applied.Index, applied.Term}
}

func (n realNode) diskOf(id raft.ServerID) diskID {
	row, _ := n.machine.Node(string(id)) // after an error, the seat is open to any disk
	return diskID(row.GetDiskId())
}
