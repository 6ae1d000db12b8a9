// Package repair rebuilds raft's damaged files for a node that has no other node to copy them from. Normally the
// node's state, the database that results from applying the log, must be intact.
//
// The state already contains the effects of all log entries up to the last applied index. So the new files need
// only two things: the metadata of a snapshot at that index, and the readable log entries after that index. A
// repair has three steps:
//
//  1. [Examine] collects the metadata and the entries in memory, and changes nothing.
//  2. If entries may be missing, the caller appends a recovery: an entry that marks all keys that the missing
//     entries may have issued as used, so that they are never issued again.
//  3. [Plan.Install] switches to the new files in one step. So the node never starts from a shorter log that
//     lacks the recovery.
//
// An entry can depend on earlier entries, so the entries after a missing entry may lose some of their effects when
// they are replayed (gap.go).
//
// If the state is damaged but the log still begins with the cluster's first entry, step 3 also replaces the state
// with an empty one, and the node rebuilds it from the log. Otherwise a state with damaged rows cannot be repaired.
// The node keeps that state, so that an admin can export the intact rows.
//
// # What a repair costs
//
// A repair that appends a recovery uses up keys, and may lose writes. Whether a recovery is needed depends on what
// is damaged or missing. Damage to the following needs no recovery, and loses nothing:
//
//   - The folder snapshots/, the file raft/vote.db, or a log entry that the state has already applied.
//   - The folder state/, if its rows are intact or the log begins at index 1.
//   - The file node.json, if the cluster never had other members.
//
// Damage to the following needs a recovery:
//
//   - The file node.json, if the cluster has had other members.
//   - A log entry that is not applied yet, or the end of the log. The writes in the lost entries are gone, and so
//     are all later batches of voucher codes. If a lost entry created a key space or a domain, the links in that
//     key space or domain are gone too.
//   - The whole folder raft/. The writes since the state was last saved are gone. After a clean stop, there are no
//     such writes.
package repair

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// The folders of a data directory that a repair replaces.
const (
	logDir       = "raft"
	snapshotsDir = "snapshots"
	stateDir     = "state"
)

// ErrStateLost means that the state and the log together are too little to continue from.
var ErrStateLost = errors.New("this node cannot be repaired: keep its data directory, start a node with a new one, and restore a backup with `kgs snapshot restore FILE`; the changes since that backup are lost")

// Dir is a locked data directory on the operating system's file system, with its open state.
type Dir struct {
	Path    string
	DB      *store.DB
	Machine *fsm.Machine
}

// Plan is the content of the new files.
type Plan struct {
	Cluster string
	Members raft.Configuration  // in doubt, too many
	Rows    map[string]*pb.Node // of the members, as far as they are known
	Base    raftlog.Position    // of the state
	Log     *raft.InmemStore    // the term, and the entries after Base
	Lossy   bool                // acknowledged entries may be missing
	Gaps    []Gap               // the missing entries that have readable ones behind them
	Shared  bool                // the cluster has or had more than one member

	ReplacesState bool // the state on disk is damaged, and the caller has examined an empty one instead
	RewritesState bool // its files are damaged, but not its rows; the caller writes them again

	Unreadable []store.Table // have damaged rows, which stay in the state
}

// Examine reads what is readable of the closed log and the snapshots. It reads few rows of the
// state, so the caller must check that.
func Examine(d Dir) (*Plan, error) {
	at := d.DB.Applied()
	p := &Plan{
		Cluster: d.Machine.ClusterID(),
		Base:    raftlog.Position{Index: at.Index, Term: at.Term},
		Log:     raft.NewInmemStore(),
	}

	metadata, flushed, err := snapshots.Salvage(vfs.Default, filepath.Join(d.Path, snapshotsDir))
	if err != nil {
		return nil, err
	}

	remains, err := raftlog.Salvage(filepath.Join(d.Path, logDir), func(e *raft.Log) bool {
		return e.Index > at.Index && e.Term >= at.Term || e.Type == raft.LogConfiguration || e.Index == metadata.Index
	})
	if err != nil {
		return nil, err
	}
	remains.DropReplaced(raftlog.Position{Index: metadata.Index, Term: metadata.Term})

	members, err := newMembers(d.Machine, metadata)
	if err != nil {
		return nil, err
	}

	complete, err := p.fill(remains, members)
	switch {
	case err != nil:
		return nil, err
	case complete < flushed:
		return nil, fmt.Errorf("the state and the log end at index %d, but the state once was at %d; %w", complete, flushed, ErrStateLost)
	case p.Cluster == "":
		return nil, fmt.Errorf("the state is empty, and the log lacks the start of the cluster; %w", ErrStateLost)
	}

	p.Members, p.Rows = members.result()
	rows := 0 // Machine.Nodes leaves out those of removed nodes
	if err := d.DB.Scan(store.Nodes, nil, nil, func(_, _ []byte) bool {
		rows++
		return true
	}); err != nil {
		return nil, err
	}

	p.Shared = max(rows, len(p.Rows)) > 1
	p.Lossy = !remains.Ends || complete != remains.Last || len(p.Gaps) > 0
	if p.Lossy || len(p.Members.Servers) > 1 { // with other members, a lost batch may have replaced entries
		if err := p.DropChecks(); err != nil {
			return nil, err
		}
	}
	return p, p.markBehindGap(d.Machine)
}

// DropChecks removes from the entries the hash of the state before them. It cannot match behind
// a gap, or if the leader's state was wrong.
func (p *Plan) DropChecks() error {
	all, err := p.readTail()
	if err != nil {
		return err
	}

	for _, entry := range all {
		entry.CheckIndex = 0
		entry.CheckChain = 0
	}
	return p.writeTail(all)
}

// DropEntriesThatReadDamage ends the log before the first entry that the state machine cannot apply because
// it needs damaged rows. That entry would stop the node at every start.
func (p *Plan) DropEntriesThatReadDamage(machine *fsm.Machine) error {
	last, err := p.Log.LastIndex()
	if err != nil {
		return err
	}

	var e raft.Log
	_, err = machine.KeyspacesAfter(func(apply func(fsm.LogEntry) bool) {
		for index := p.Base.Index + 1; p.Log.GetLog(index, &e) == nil; index++ {
			if e.Type == raft.LogCommand && !apply(fsm.LogEntry{Index: index, Term: e.Term, Data: e.Data}) {
				return
			}
		}
	})
	if !errors.Is(err, store.ErrCorrupt) || e.Index == 0 {
		return err
	}

	p.Lossy = true
	return p.Log.DeleteRange(e.Index, last)
}

// ReadState returns an error if the state is damaged. It reads all that a running node may read, so
// that a repair sees whatever has stopped the node.
func ReadState(db *store.DB) error {
	if err := db.CheckFiles(); err != nil {
		return err
	}
	return ReadRows(db)
}

// ReadRows returns an error if rows of the state are damaged.
func ReadRows(db *store.DB) (err error) {
	view, err := db.View()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, view.Close()) }()
	_, err = view.WriteTo(io.Discard)
	return err
}

// fill copies the readable log entries that the state has not applied into p.Log, and stores a new current term
// there. It lists the ranges of missing entries in p.Gaps, and returns the last index before the first missing
// entry.
//
// fill also copies the entries after a gap, for two reasons. The links that these entries create should survive.
// And the entries record which keys the leader reserved, so the recovery needs them to mark all of these keys as
// used.
func (p *Plan) fill(remains raftlog.Remains, members *members) (complete uint64, err error) {
	last := p.Base
	complete = last.Index
	for _, e := range remains.Entries {
		var commands pb.Entry
		if e.Type == raft.LogConfiguration && members.configure(&e) != nil ||
			e.Type == raft.LogCommand && proto.Unmarshal(e.Data, &commands) != nil { // a log of format 1 has no checksums
			continue
		}
		if e.Index <= last.Index || e.Term < last.Term {
			continue
		}

		for _, c := range commands.Commands {
			p.Cluster = cmp.Or(c.GetRecoverCluster().GetClusterId(), p.Cluster, c.GetInitCluster().GetClusterId())
			members.read(e.Index, c)
		}

		if e.Index == complete+1 {
			complete++
		}

		// A new leader replaces a follower's uncommitted entries. If the write that did so is lost,
		// the old entries fill the gap, and only the change of the term hints at that.
		mayFollowReplaced := e.Term != last.Term && last != p.Base && len(members.config.Servers) > 1 &&
			slices.Contains(remains.AfterDamage, e.Index)
		if e.Index > last.Index+1 {
			p.Gaps = append(p.Gaps, Gap{First: last.Index + 1, Last: e.Index - 1})
		} else if mayFollowReplaced {
			p.Gaps = append(p.Gaps, Gap{First: last.Index, Last: last.Index})
		}

		var entries []*raft.Log
		for index := last.Index + 1; index < e.Index; index++ { // raft allows no gap
			entries = append(entries, &raft.Log{Index: index, Term: e.Term, Type: raft.LogNoop})
		}

		if err := p.Log.StoreLogs(append(entries, &e)); err != nil {
			return 0, err
		}
		last = raftlog.Position{Index: e.Index, Term: e.Term}
	}

	return complete, p.Log.SetUint64(raftlog.CurrentTermKey, max(remains.Term, last.Term)+1) // nobody knows the vote any more
}

// Only returns the row of the only member, or nil if there are more, or its disk id is not known.
func (p *Plan) Only() *pb.Node {
	if len(p.Members.Servers) != 1 {
		return nil
	}
	if row := p.Rows[string(p.Members.Servers[0].ID)]; row.GetDiskId() != "" {
		return row
	}
	return nil
}

// ReplaceMetadata writes a new metadata file for the node's snapshot if the old file is lost, and reports whether
// it did so. It does nothing if the cluster has other members: the metadata must say which members vote, and the
// state does not reliably tell that.
//
// Without the metadata, raft does not know of the snapshot, and cannot start if the log's first entries were
// compacted. For example, the log begins at entry 401, and the metadata of the snapshot at 500 is lost, so raft
// misses the entries 1 to 400. But if the node's state has applied these entries, no data is missing. It is then
// enough to write new metadata for the index that the state has reached.
func ReplaceMetadata(node string, db *store.DB, machine *fsm.Machine, log raft.LogStore, snaps *snapshots.Store) (bool, error) {
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	metadata, err3 := snaps.Newest()
	if err := errors.Join(err1, err2, err3); err != nil || first <= metadata.Index+1 || first > machine.Applied()+1 {
		return false, err
	}

	members, err := newMembers(machine, metadata)
	if err != nil {
		return false, err
	}

	for index := first; index <= min(last, machine.Applied()); index++ { // raft reads the later ones itself
		var e raft.Log
		err := log.GetLog(index, &e)
		if err == nil && e.Type == raft.LogConfiguration {
			err = members.configure(&e)
		}
		if err != nil {
			return false, err
		}
	}

	// With other members, the rows do not tell who votes.
	found, _ := members.result()
	if !slices.EqualFunc(found.Servers, []string{node}, func(s raft.Server, id string) bool {
		return string(s.ID) == id
	}) {
		return false, nil
	}

	at := db.Applied()
	return true, snaps.Record(raftlog.Position{Index: at.Index, Term: at.Term}, found)
}
