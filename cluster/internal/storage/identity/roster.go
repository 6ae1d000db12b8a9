package identity

import (
	"errors"
	"sync"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// Roster knows which disk belongs to which member, according to the whole log. Raft also counts
// votes using the latest configuration in its log, committed or not. The state alone is not
// sufficient: it lags behind the log, after a crash by a lot. It is safe for concurrent use.
type Roster struct {
	db      *store.DB
	machine *fsm.Machine
	log     raft.LogStore

	mu      sync.Mutex
	read    raftlog.Position // last log entry that was read
	changes []membership     // after the state, in log order
	changed raftlog.Position // last log entry that was read and has a change for a client

	applied sync.Map // of appliedRow, by id
}

// membership is a command that may change the table of nodes, and its position.
type membership struct {
	at  raftlog.Position
	cmd *pb.Command
}

// NewRoster returns the roster of a state and the log that follows it.
func NewRoster(db *store.DB, machine *fsm.Machine, log raft.LogStore) *Roster {
	return &Roster{db: db, machine: machine, log: log}
}

// stateRow returns the row of an id in the state, or nil, and the position of that state. It
// needs a view: with a row that is newer than its position, a node would claim to have been a
// member before it joined, and count as removed.
func (r *Roster) stateRow(id string) (row *pb.Node, at raftlog.Position, err error) {
	view, err := r.db.View()
	if err != nil {
		return nil, at, err
	}
	defer view.Close()
	at = raftlog.Position{Index: view.Applied().Index, Term: view.Applied().Term}
	value, ok, err := view.Get(store.Nodes, []byte(id))
	if err != nil || !ok {
		return nil, at, err
	}
	row = &pb.Node{}
	return row, at, proto.Unmarshal(value, row)
}

// MemberAt returns the position of the state if that lists the directory, and otherwise zero. A
// directory that is listed as removed counts too: with zero, its peers would take it for a new
// one, and advise to remove its successor.
func (r *Roster) MemberAt(name Name) raftlog.Position {
	if row, at, err := r.stateRow(name.Node); err == nil && row.GetDiskId() == name.Disk {
		return at
	}
	return raftlog.Position{}
}

// Record returns the row of an id according to the whole log.
func (r *Roster) Record(id string) (Record, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	row, applied, err := r.stateRow(id)
	if err == nil {
		err = r.follow(r.log, applied.Index)
	}
	if err != nil {
		return Record{}, err
	}

	at := applied
	for _, c := range r.changes {
		if next := fsm.NodeAfter(id, row, c.cmd); next != row {
			row, at = next, c.at
		}
	}
	return r.rowOf(row, at, at == applied), nil
}

// Supports reports whether the node with this file may vote for a candidate whose log ends at
// lastIndex. A member list from before its admission gives it no vote. Its state may be ahead
// of its log, and know of the admission first. But then a candidate with such a list lacks
// entries of that state, which no leader may. joins says that the settings make it a joiner, in
// case the file has forgotten that.
func (r *Roster) Supports(f *File, joins bool, lastIndex uint64) bool {
	if joins || f.Followed() {
		if row, err := r.Record(f.Name().Node); err != nil || row.Disk != "" && row.Disk != f.Name().Disk {
			return false
		}
	}
	return lastIndex >= r.db.Applied().Index
}

// Changed returns the last entry with a change for a client, in the log and in the state. In
// doubt, the former is a later entry and the latter an earlier one.
func (r *Roster) Changed() (stored, applied raftlog.Position) {
	r.mu.Lock()
	defer r.mu.Unlock()

	end := r.db.Applied()
	unread := r.follow(r.log, end.Index)
	state, err := r.machine.State()
	if err != nil || unread != nil {
		return UnknownChange, raftlog.Position{}
	}

	applied = raftlog.Position{Index: state.ChangeIndex, Term: state.ChangeTerm}
	if cmdset.Of(state) < cmdset.LastChange { // such a state does not record it, so every entry counts
		applied = raftlog.Position{Index: end.Index, Term: end.Term}
	}

	if r.changed.Index > max(end.Index, applied.Index) {
		return r.changed, applied
	}
	return applied, applied
}

func (r *Roster) rowOf(row *pb.Node, at raftlog.Position, applied bool) Record {
	return Record{
		Listed:  row != nil,
		Disk:    row.GetDiskId(),
		Address: row.GetCluster(),
		Removed: row.GetRemoved(),
		Barred:  row.GetBarred() && r.machine.TokensRequired(),
		At:      at,
		Applied: applied,
	}
}

// appliedRow is a row of the state, which is valid until the state's revision changes.
type appliedRow struct {
	row      *pb.Node
	at       raftlog.Position
	revision uint64
}

// Recheck judges the disk of a peer again, by the state alone. The leader calls it for each
// request, because a removed node may keep using the connections that it has.
func (r *Roster) Recheck(peer Hello) error {
	revision := r.machine.Revision()
	cached, _ := r.applied.Load(peer.NodeID)
	last, ok := cached.(appliedRow)
	if !ok || last.revision != revision || last.row.Removed { // a node can join without a new revision
		row, at, err := r.stateRow(peer.NodeID)
		if err != nil || row == nil {
			return err
		}
		last = appliedRow{row, at, revision}
		r.applied.Store(peer.NodeID, last)
	}

	if last.row.DiskId == peer.DiskID && !last.row.Removed {
		return nil
	}

	k := View{Record: r.rowOf(last.row, last.at, true), Leads: true}
	if refusal := judgeDisk(Hello{ClusterID: r.machine.ClusterID()}, k, Handshake{Peer: peer}); refusal != nil {
		return refusal
	}
	return nil
}

// follow reads the new log entries after the applied index.
func (r *Roster) follow(log raft.LogStore, applied uint64) error {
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
			r.read = raftlog.Position{}
			r.changed = raftlog.Position{}
			r.changes = nil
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
		if entry.Type != raft.LogCommand {
			continue
		}
		if hasChange(entry.Data) {
			r.changed = r.read
		}

		for _, cmd := range nodeCommands(entry.Data) {
			r.changes = append(r.changes, membership{r.read, cmd})
		}
	}

	return nil
}
