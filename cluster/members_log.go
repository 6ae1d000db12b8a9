package cluster

import (
	"errors"
	"sync"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// roster knows which data directory belongs to which member, according to the whole log. Raft
// also counts votes using the latest configuration in its log, committed or not. The state
// alone is not sufficient: it lags behind the log, after a crash by a lot. Then the node might
// count the vote of a disk that has lost the member's promises, or ignore that of the right
// disk.
type roster struct {
	mu      sync.Mutex
	read    raftlog.Position // last log entry that was read
	changes []membership     // after the state, in log order

	began map[string]uint64 // start of the newest process seen, by disk id
}

// membership is a command that may change the table of nodes, and its position.
type membership struct {
	at  raftlog.Position
	cmd *pb.Command
}

// member returns a node's row according to the log, nil if there is none, and the position up
// to which this is known. Positions compare by term first: after a recovery, the log of a lost
// node may be longer, but out of date.
func (n *Node) member(id string) (row *pb.Node, at raftlog.Position, err error) {
	r := &n.roster
	r.mu.Lock()
	defer r.mu.Unlock()
	view, err := n.db.View()
	if err != nil {
		return nil, at, err
	}
	defer view.Close()
	at = raftlog.Position{Index: view.Applied().Index, Term: view.Applied().Term}
	if value, ok, err := view.Get(store.Nodes, []byte(id)); err != nil {
		return nil, at, err
	} else if ok {
		row = &pb.Node{}
		if err := proto.Unmarshal(value, row); err != nil {
			return nil, at, err
		}
	}
	if err := r.follow(n.logs, at.Index); err != nil {
		return nil, at, err
	}
	for _, c := range r.changes {
		if next := fsm.NodeAfter(id, row, c.cmd); next != row {
			row, at = next, c.at
		}
	}
	return row, at, nil
}

// maxBegan limits the size of roster.began. It far exceeds the number of members.
const maxBegan = 1024

// isOldCopy reports whether a peer's data directory does not know a process that this node has
// seen. Such a directory is an old copy, and has lost the promises of that process.
func (r *roster) isOldCopy(peer mux.Identity) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.began[peer.DiskID]
	if peer.BeganBefore != 0 && peer.BeganBefore < last && peer.Began != last {
		return true
	}
	if peer.Began > last {
		if r.began == nil || len(r.began) >= maxBegan {
			r.began = map[string]uint64{}
		}
		r.began[peer.DiskID] = peer.Began
	}
	return false
}

// follow reads the new log entries after the applied index.
func (r *roster) follow(log raft.LogStore, applied uint64) error {
	last, err := log.LastIndex()
	if err != nil {
		return err
	}
	var entry raft.Log
	if r.read.Index > applied { // a new leader may have replaced the entries that were read
		err := log.GetLog(r.read.Index, &entry)
		if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
			return err
		}
		if err != nil || entry.Term != r.read.Term {
			r.read, r.changes = raftlog.Position{}, nil
		}
	}
	for len(r.changes) > 0 && r.changes[0].at.Index <= applied {
		r.changes = r.changes[1:]
	}
	for index := max(r.read.Index, applied) + 1; index <= last; index++ {
		entry = raft.Log{}
		if err := log.GetLog(index, &entry); errors.Is(err, raft.ErrLogNotFound) {
			return nil // being compacted or replaced; the next call continues here
		} else if err != nil {
			return err
		}
		r.read = raftlog.Position{Index: index, Term: entry.Term}
		if entry.Type == raft.LogCommand {
			r.note(r.read, entry.Data)
		}
	}
	return nil
}

func (r *roster) note(at raftlog.Position, data []byte) {
	var entry pb.Entry
	if proto.Unmarshal(data, &entry) != nil {
		return // the machine will report it
	}
	for _, cmd := range entry.Commands {
		if cmd.GetPutNode() != nil || cmd.GetRemoveNode() != nil || cmd.GetReadmitNode() != nil || cmd.GetRecoverCluster() != nil {
			r.changes = append(r.changes, membership{at, cmd})
		}
	}
}
