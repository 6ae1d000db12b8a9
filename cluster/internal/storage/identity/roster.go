package identity

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Roster looks up which data directory belongs to which member of the cluster. A directory is identified by
// its random disk id. Roster is safe for concurrent use.
//
// Raft uses a new member list as soon as the list is in the log, even before it is committed. To agree with
// raft, Roster reads not only the state machine, but also the log entries that are not applied yet. There can
// be many of those, especially after a crash.
type Roster struct {
	// RequiresTokens is set if the node's own settings require tokens. A ban then counts although the cluster has
	// not recorded that rule. Set it before the first use.
	RequiresTokens bool

	db      *store.DB
	machine *fsm.Machine
	log     raft.LogStore

	mu sync.Mutex
	// lastRead is the last log entry that the roster has read, and lastChange the last of those with a
	// change for a client.
	lastRead   raftlog.Position
	lastChange raftlog.Position
	// pending has the commands that the state has yet to apply, in log order.
	pending []nodeCommand
	// pendingEmpty has the indexes of the empty entries that the state has yet to apply, in ascending order.
	pendingEmpty []uint64

	// rowCache has a cachedRow for each id that Recheck has seen.
	rowCache sync.Map

	// founders is what SetFounders has encoded, or nil.
	founders atomic.Pointer[[]byte]
}

// Record is what a node's log says about an id.
type Record struct {
	// Listed is set if the table of nodes has a row for the id.
	Listed  bool
	Disk    string
	Address string
	Removed bool
	Barred  bool

	// At is the position at which the record is valid. Applied is set if that is committed.
	At      raftlog.Position
	Applied bool
}

// nodeCommand is a command that may change the table of nodes, and its position.
type nodeCommand struct {
	at  raftlog.Position
	cmd *pb.Command
}

// NewRoster returns the roster of a state and the log that follows it.
func NewRoster(db *store.DB, machine *fsm.Machine, log raft.LogStore) *Roster {
	return &Roster{db: db, machine: machine, log: log}
}

// stateRow returns the state machine's record of a node id (nil if there is none), and the index and term of
// the last applied entry. It reads both from one consistent view of the store.
//
// With two separate reads, the record could be newer than the index. For example, this node takes over the id of a
// removed member in entry 100. The first read returns index 99, then entry 100 is applied, and the second read
// returns this node's new record. The node would tell its peers that it was a member at index 99. A peer whose log
// ends at 99 knows that to be false, and would refuse the node.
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

// MemberAt returns the index and term of the last log entry that this node has applied. It returns zero unless the
// state machine lists this node's data directory as a current or former member. The node sends the result in its
// handshakes, so that peers can tell a member from a new node.
//
// A former member must not look like a new node. For example, n3 is removed, a new machine joins as n3, and then
// the old n3 restarts. If the old n3 sent zero, the peers would think that it wants to join under a taken id, and
// would wrongly advise the admin to replace the working n3.
func (r *Roster) MemberAt(name Name) raftlog.Position {
	row, at, err := r.stateRow(name.Node)
	if err != nil || row.GetDiskId() != name.Disk {
		return raftlog.Position{}
	}
	return at
}

// Record returns the record of an id according to the whole log.
func (r *Roster) Record(id string) (Record, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	row, applied, err := r.stateRow(id)
	if err == nil {
		err = r.readLog(applied.Index)
	}
	if err != nil {
		return Record{}, err
	}

	at := applied
	for _, c := range r.pending {
		if next := fsm.NodeAfter(id, row, c.cmd); next != row {
			row, at = next, c.at
		}
	}
	return r.recordOf(row, at, at == applied), nil
}

// Supports reports whether this node may vote for a candidate, given the candidate's last log entry. It keeps
// a new node that reuses a removed member's id from voting in that member's place. A candidate that has
// missed the removal would count such a vote, and could win without a real majority.
//
// f is this node's identity file. The parameter joins must be true if the node was started with --join.
func (r *Roster) Supports(f *File, joins bool, last raftlog.Position) bool {
	// A joining node replays old member lists, in which its id may mean an earlier data directory. It must
	// not use that member's vote.
	name := f.Name()
	if (joins || f.Followed()) && !r.Lists(name.Node, name.Disk) {
		return false
	}

	// Do not vote if this node is joining, and its log does not record any data directory for its id yet. Such a
	// node has not caught up, so it cannot have been made a voter. The request must be meant for an earlier member
	// with the same id, and a candidate that runs an older release would count the vote as that member's.
	if joins && !r.hasRecord(name.Node) {
		return false
	}

	// Vote only for a candidate whose log has everything that this node has applied. That rules out candidates that
	// would mistake this node for an earlier member with the same id. For example, entry 50 removes n3, and this
	// node joins as n3 in entry 60. A candidate whose log ends at 40 has missed the removal, and would count this
	// node's vote as the old n3's. A candidate whose log reaches 60 knows of the removal, because the removal was
	// committed before entry 60 was written.
	//
	// The checks above do not cover this case. They pass once this node's log has entry 60, but raft may then still
	// be using an older member list, in which n3 means the old n3. That can happen after a snapshot from an older
	// release, or if uncommitted entries follow a snapshot.
	state := r.db.Applied()
	return last.Reaches(raftlog.Position{Index: state.Index, Term: state.Term})
}

func (r *Roster) hasRecord(id string) bool {
	record, err := r.Record(id)
	return err == nil && record.Disk != ""
}

// Lists reports whether the log gives a node id to this disk id. If the log has no disk id for the node yet,
// any disk id matches. That happens for the founders of a cluster that a release up to 0.11.0 formed.
func (r *Roster) Lists(id, disk string) bool {
	record, err := r.Record(id)
	return err == nil && (record.Disk == "" || record.Disk == disk)
}

// Changed returns two log positions (index and term): that of the last change in this node's log, and that of the
// last change that this node has applied. A change is an entry that modifies clients' data, for example by creating
// a short link. The indexes do not count empty entries (see Hello.Changed).
//
// The results decide which side stops if a recovery has split the cluster in two. Normally a node stops if a peer
// on the other side has applied more than the node itself has stored.
//
// A read error must not make either side stop. After such an error, the first result is the highest possible
// position (UnknownChange), so that this node does not think that it is behind. The second result is zero, so that
// the peer does not think so either.
func (r *Roster) Changed() (stored, applied raftlog.Position) {
	r.mu.Lock()
	defer r.mu.Unlock()

	// The state may advance meanwhile. With its earlier count of empty entries, none is left out twice.
	earlier, earlierErr := r.machine.State()
	end := r.db.Applied()
	logErr := r.readLog(end.Index)
	state, err := r.machine.State()
	if errors.Join(earlierErr, logErr, err) != nil {
		return UnknownChange, raftlog.Position{}
	}

	applied = raftlog.Position{Index: state.ChangeIndex - state.EmptyBeforeChange, Term: state.ChangeTerm}
	if !fsm.RecordsLastChange(state) {
		// Such a state does not record its last change, so every entry counts as one.
		applied = raftlog.Position{Index: end.Index, Term: end.Term}
	}

	if r.lastChange.Index > max(end.Index, state.ChangeIndex) {
		pendingBefore, _ := slices.BinarySearch(r.pendingEmpty, r.lastChange.Index)
		stored = r.lastChange
		stored.Index -= earlier.EmptyEntries + uint64(pendingBefore)
		return stored, applied
	}
	return applied, applied
}

func (r *Roster) recordOf(row *pb.Node, at raftlog.Position, applied bool) Record {
	return Record{
		Listed:  row != nil,
		Disk:    row.GetDiskId(),
		Address: row.GetCluster(),
		Removed: row.GetRemoved(),
		Barred:  row.GetBarred() && (r.RequiresTokens || r.machine.TokensRequired()),
		At:      at,
		Applied: applied,
	}
}

// cachedRow is a row of the state, which is valid until the state's revision changes.
type cachedRow struct {
	row      *pb.Node
	at       raftlog.Position
	revision uint64
}

// Recheck applies directoryRules to a peer again, by the state alone. The leader calls it for each
// request, because a removed node may keep using the connections that it has.
func (r *Roster) Recheck(peer Hello) error {
	cached, err := r.cachedRowOf(peer.NodeID)
	if err != nil || cached.row == nil {
		return err
	}

	// Nearly all requests are from members, and need not pay for the rules.
	if cached.row.DiskId == peer.DiskID && !cached.row.Removed {
		return nil
	}

	refusal := directoryRules.decide(admission{
		self:      Hello{ClusterID: r.machine.ClusterID()},
		view:      View{Record: r.recordOf(cached.row, cached.at, true), Leads: true},
		Handshake: Handshake{Peer: peer},
	})
	if refusal != nil {
		return refusal
	}
	return nil
}

// cachedRowOf is stateRow with a cache.
func (r *Roster) cachedRowOf(id string) (cachedRow, error) {
	revision := r.machine.Revision()
	value, _ := r.rowCache.Load(id)

	// A removed id can join again, and its row changes just before the revision.
	if cached, ok := value.(cachedRow); ok && cached.revision == revision && !cached.row.Removed {
		return cached, nil
	}

	row, at, err := r.stateRow(id)
	if err != nil || row == nil {
		return cachedRow{}, err
	}
	cached := cachedRow{row: row, at: at, revision: revision}
	r.rowCache.Store(id, cached)
	return cached, nil
}

// readLog reads the entries after the applied index that it has not read yet.
func (r *Roster) readLog(applied uint64) error {
	first, err1 := r.log.FirstIndex()
	last, err2 := r.log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if err := r.forgetIfOverwritten(applied); err != nil {
		return err
	}
	for len(r.pending) > 0 && r.pending[0].at.Index <= applied {
		r.pending = r.pending[1:]
	}
	r.pendingEmpty = slices.DeleteFunc(r.pendingEmpty, func(index uint64) bool { return index <= applied })

	// The state does not count raft's own entries, so a snapshot may have replaced some that follow it.
	for index := max(r.lastRead.Index+1, applied+1, first); index <= last; index++ {
		var entry raft.Log
		err := r.log.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			// The log is being compacted or truncated. The next call continues here.
			return nil
		}
		if err != nil {
			return err
		}

		r.lastRead = raftlog.Position{Index: index, Term: entry.Term}
		if entry.Type == raft.LogCommand && hasChange(entry.Data) {
			r.lastChange = r.lastRead
		}
		if IsEmptyEntry(commandsIn(&entry)) {
			r.pendingEmpty = append(r.pendingEmpty, index)
		}
		for _, cmd := range nodeCommands(commandsIn(&entry)) {
			r.pending = append(r.pending, nodeCommand{at: r.lastRead, cmd: cmd})
		}
	}
	return nil
}

// forgetIfOverwritten forgets what the roster has read if a new leader has replaced those entries.
func (r *Roster) forgetIfOverwritten(applied uint64) error {
	if r.lastRead.Index <= applied {
		return nil
	}

	var entry raft.Log
	err := r.log.GetLog(r.lastRead.Index, &entry)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}

	if err != nil || entry.Term != r.lastRead.Term {
		r.lastRead = raftlog.Position{}
		r.lastChange = raftlog.Position{}
		r.pending = nil
		r.pendingEmpty = nil
	}
	return nil
}
