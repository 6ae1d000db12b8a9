package fsm

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/changelog"
	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/codec"
	"github.com/kgs-cluster/kgs/fsm/internal/dedup"
	"github.com/kgs-cluster/kgs/fsm/internal/domains"
	"github.com/kgs-cluster/kgs/fsm/internal/linkcache"
	"github.com/kgs-cluster/kgs/fsm/internal/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/members"
	"github.com/kgs-cluster/kgs/fsm/internal/restore"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/tally"
	"github.com/kgs-cluster/kgs/fsm/internal/tokens"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/internal/urlindex"
	"github.com/kgs-cluster/kgs/fsm/internal/webhooks"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// LogEntry is one committed raft log entry.
type LogEntry struct {
	Index, Term uint64
	Data        []byte // an encoded pb.Entry
}

// Machine applies committed entries to a store. Only raft's FSM goroutine may call Apply and Restore. The
// methods in reads.go, receipt.go and the like may be called from any goroutine.
type Machine struct {
	db *store.DB

	// Owned by the applying goroutine.
	tx            txn.Txn
	spaces        []*space            // ordered by id
	lengths       map[string][]*space // by name; setSpaces sets spaces, lengths and folding together
	folding       spacerow.Folding    // the permutations of case-insensitive key spaces
	chains        chainRing
	failed        error             // sticky: after an error, the machine applies nothing
	owners        map[string]uint64 // number of links by owner, without zeros
	dirtyOwners   []string          // changed by the current entry, possibly with duplicates
	hasBoundMarks bool              // see markBound

	dedup    *dedup.Filter
	domains  *domains.Table
	tokens   *tokens.Table
	webhooks *webhooks.Table
	visits   *tally.Ledger
	indexes  *lists.Indexes
	restorer *restore.Restorer
	urls     urlindex.Index

	entry     entryContext
	lastLease leaseRow
	lastKeys  keyRun
	watched   []watchedRun

	// For readers.
	mu          sync.RWMutex
	published   published
	applied     atomic.Uint64
	version     atomic.Uint32
	revision    atomic.Uint64
	readFolding atomic.Pointer[spacerow.Folding] // separate from published, because every redirect reads it
	urlsIndexed atomic.Bool                      // the index covers all links
	compared    atomic.Uint64                    // number of entries whose chain was compared
	cache       linkcache.Cache
	waiters     waiters
	changes     *ChangeLog
}

// space is one length of a key space, with its permutation.
type space struct {
	row   *pb.Keyspace
	perm  *keyspace.Permutation
	list  *keyspace.Blocklist
	dirty bool // the current entry changed row
}

// leaseRow is a row of used_keys in memory.
type leaseRow struct {
	space *space
	run   keyspace.Run
	row   *pb.Used
}

// entryContext counts the background work of one entry.
type entryContext struct {
	moved   int  // runs moved out of quarantine, minus runs returned
	claimed bool // the entry has claimed its share of existing aliases
}

// published is a copy of rows that readers need often.
type published struct {
	clusterID string
	secret    []byte
	spaces    map[string][]publishedSpace // by name; one element for each length
}

type publishedSpace struct {
	id   uint32
	perm *keyspace.Permutation
	list *keyspace.Blocklist
}

// New returns the machine over the state in db.
func New(db *store.DB) (*Machine, error) {
	m := &Machine{db: db, changes: NewChangeLog()}
	m.dedup = dedup.New(&m.tx, m.execute)
	m.domains = domains.New(&m.tx)
	m.tokens = tokens.New(&m.tx, m.domains)
	m.webhooks = webhooks.New(&m.tx, m.domains)
	m.visits = tally.New(&m.tx)
	m.indexes = lists.NewIndexes(&m.tx, m.visits)
	m.restorer = restore.New(db, &m.tx, m.webhooks)
	if err := m.load(); err != nil {
		return nil, err
	}
	return m, nil
}

// load reads the state that the machine keeps in memory.
func (m *Machine) load() error {
	m.tx = txn.Txn{State: &pb.ClusterState{NextLease: 1, NextKeyspace: 1}, Batch: m.tx.Batch}
	if value, ok, err := m.db.Get(store.Meta, schema.StateKey); err != nil {
		return err
	} else if ok {
		if err := proto.Unmarshal(value, m.tx.State); err != nil {
			return fmt.Errorf("cluster state row: %w", err)
		}
	}
	if err := checkVersion(m.tx.State); err != nil {
		return err
	}
	if err := m.loadOwners(); err != nil {
		return err
	}
	if err := m.loadBoundMarks(); err != nil {
		return err
	}
	for _, load := range []func(*store.DB) error{m.dedup.Load, m.domains.Load, m.tokens.Load, m.webhooks.Load, m.visits.Load, m.indexes.Load, m.restorer.Load} {
		if err := load(m.db); err != nil {
			return err
		}
	}
	var spaces []*space
	err := schema.ScanRows(m.db, store.Keyspaces, func(_ []byte, row *pb.Keyspace) error {
		s, err := newSpace(row)
		spaces = append(spaces, s)
		return err
	})
	if err != nil {
		return err
	}
	m.setSpaces(spaces)
	m.watched = nil
	m.lastLease, m.lastKeys = leaseRow{}, keyRun{}
	m.chains = chainRing{}
	applied := m.db.Applied()
	m.chains.add(applied.Index, applied.Chain)
	m.publish()
	m.restorer.Publish()
	m.changes.Cut(applied.Index)
	m.changes.Publish(applied.Index)
	m.applied.Store(applied.Index)
	m.waiters.wake(applied.Index)
	return nil
}

func newSpace(row *pb.Keyspace) (*space, error) {
	perm, err := spacerow.Permutation(row)
	if err != nil {
		return nil, err
	}
	return &space{row: row, perm: perm, list: keyspace.NewBlocklist(row.Blocklist)}, nil
}

func (m *Machine) publish() {
	p := published{clusterID: m.tx.State.ClusterId, secret: m.tx.State.ReceiptSecret,
		spaces: make(map[string][]publishedSpace, len(m.lengths))}
	for _, s := range m.spaces {
		p.spaces[s.row.Name] = append(p.spaces[s.row.Name], publishedSpace{s.row.Id, s.perm, s.list})
	}
	m.mu.Lock()
	m.published = p
	m.mu.Unlock()
	folding := m.folding
	m.readFolding.Store(&folding)
	m.indexes.Publish()
	m.domains.Publish()
	m.version.Store(cmdset.Of(m.tx.State))
	m.tokens.Publish()
	m.urlsIndexed.Store(urlindex.IsComplete(m.tx.State))
	changelog.SetMark(m.changes, lostlog.Mark(m.tx.State))
	m.revision.Add(1)
	m.tx.Unpublished = false
}

// Revision returns a number that changes whenever a node is removed or readmitted, or the state is replaced.
// It also changes on some other, rare occasions.
func (m *Machine) Revision() uint64 { return m.revision.Load() }

// Apply applies entries in order, as one atomic store batch, and returns the results of each entry's
// commands. Entries at or below the store's applied index have been applied before: raft replays them after a
// restart. Apply answers them from the stored results and changes nothing.
//
// An error is permanent: the machine applies nothing from then on, and the node must stop. None of the
// entries has been applied, unless one of them restored a backup: then the entries up to that one may have
// been.
func (m *Machine) Apply(entries []LogEntry) ([][]*pb.Result, error) {
	if m.failed != nil {
		return nil, m.failed
	}
	m.tx.Batch = m.db.NewBatch()
	defer func() { m.tx.Batch.Close() }() // restoring a backup replaces m.tx.Batch
	defer m.cache.Settle()
	defer m.restorer.EndBatch()
	results := make([][]*pb.Result, len(entries))
	for i, e := range entries {
		var err error
		if results[i], err = m.applyEntry(e); err != nil {
			m.failed = fmt.Errorf("log entry %d: %w", e.Index, err)
			return nil, m.failed
		}
	}
	m.restorer.EndBatch() // before a later job of this batch is published
	if m.tx.Batch.Applied() == m.db.Applied() {
		return results, nil // nothing new
	}
	if err := m.tx.Batch.Commit(); err != nil {
		m.failed = fmt.Errorf("store: %w", err)
		return nil, m.failed
	}
	if m.tx.Unpublished {
		m.publish()
	}
	m.restorer.Publish()
	m.webhooks.Publish()
	index := m.db.Applied().Index
	m.changes.Publish(index)
	m.applied.Store(index)
	m.waiters.wake(index)
	return results, nil
}

func (m *Machine) applyEntry(e LogEntry) ([]*pb.Result, error) {
	var entry pb.Entry
	if err := codec.DecodeEntry(e.Data, &entry); err != nil {
		return nil, fmt.Errorf("decode: %w", err)
	}
	if entry.Version < cmdset.First || entry.Version > Version {
		return nil, fmt.Errorf("version %d, this program knows %d: %w", entry.Version, Version, ErrUnknownCommand)
	}
	if e.Index <= m.tx.Batch.Applied().Index {
		return m.dedup.Recall(&entry), nil
	}
	if err := m.compareChains(&entry); err != nil {
		return nil, err
	}
	m.tx.Entry = txn.Entry{
		Index: e.Index, Term: e.Term, Last: m.tx.Batch.Applied(), Committed: entry.CheckIndex,
		Time: entry.Time, Version: entry.Version, Node: entry.Node, Alone: len(entry.Commands) == 1,
	}
	m.entry = entryContext{}
	m.urls = urlindex.ForEntry(&m.tx)
	m.tokens.StartEntry()
	m.tx.State.Clock = max(m.tx.State.Clock, entry.Time)
	results := make([]*pb.Result, len(entry.Commands))
	for i, cmd := range entry.Commands {
		result, err := m.dedup.Apply(cmd)
		if err != nil {
			return nil, err
		}
		results[i] = result
	}
	sweep := 2*len(entry.Commands) + 8 // more than the entry can add
	m.dedup.Sweep(sweep)
	if !m.restorer.Pending() { // a restore needs the staged backup, and has already counted the links
		m.restorer.Sweep()
		if err := m.sweepLinks(sweep); err != nil {
			return nil, err
		}
	}
	m.writeChanged()
	if m.restorer.Pending() && m.tx.Damage() == nil {
		return results, m.replaceState()
	}
	m.tx.Batch.EndEntry(e.Index, e.Term)
	if err := m.tx.Batch.Err(); err != nil {
		return nil, err
	}
	if m.tx.Damage() != nil {
		return nil, m.tx.Damage()
	}
	m.changes.EndEntry(e.Index)
	m.chains.add(e.Index, m.tx.Batch.Applied().Chain)
	return results, nil
}

// replaceState ends an entry that restores a backup. When it returns, the store and the machine have the new state.
func (m *Machine) replaceState() error {
	m.cache.ForgetAll()
	if err := m.restorer.Switch(); err != nil {
		return err
	}
	m.tx.Batch.Close()
	if err := m.load(); err != nil {
		return err
	}
	m.tx.Batch = m.db.NewBatch()
	return nil
}

// writeChanged writes the rows that nearly every command changes. It runs once per entry.
func (m *Machine) writeChanged() {
	for _, s := range m.spaces {
		if s.dirty {
			m.tx.Put(store.Keyspaces, schema.SpaceKey(s.row.Id), s.row)
			s.dirty = false
		}
	}
	m.dedup.Write()
	m.webhooks.Write()
	m.visits.WriteSums()
	m.writeOwners()
	m.domains.Write()
	m.indexes.WriteTagCounts()
	m.tx.Put(store.Meta, schema.StateKey, m.tx.State)
}

// execute applies a command that has not been answered before.
func (m *Machine) execute(cmd *pb.Command) (*pb.Result, error) {
	switch op := cmd.Op.(type) {
	case *pb.Command_CreateLink:
		return m.createLink(op.CreateLink)
	case *pb.Command_UpdateLink:
		return m.updateLink(op.UpdateLink)
	case *pb.Command_VisitLink:
		return m.visitLink(op.VisitLink)
	case *pb.Command_AddVisits:
		return m.addVisits(op.AddVisits)
	case *pb.Command_DeleteVisits:
		return m.deleteVisits(op.DeleteVisits)
	case *pb.Command_DeleteLink:
		return m.deleteLink(op.DeleteLink)
	case *pb.Command_BuildIndex:
		return m.indexes.Build(op.BuildIndex)
	case *pb.Command_Generate:
		return m.generate(op.Generate), nil
	case *pb.Command_Lease:
		return m.lease(op.Lease), nil
	case *pb.Command_Release:
		return m.release(op.Release), nil
	case *pb.Command_ReturnKeys:
		return m.returnKeys(op.ReturnKeys), nil
	case *pb.Command_StageBackup:
		return m.restorer.Stage(op.StageBackup), nil
	case *pb.Command_RestoreBackup:
		return m.restorer.Complete(op.RestoreBackup)
	case *pb.Command_BeginRestore:
		return m.restorer.Begin(op.BeginRestore, cmd.Idempotency), nil
	case *pb.Command_AbortRestore:
		return m.restorer.Abort(op.AbortRestore), nil
	case *pb.Command_InitCluster:
		return m.initCluster(op.InitCluster), nil
	case *pb.Command_PutNode:
		return members.Put(&m.tx, op.PutNode)
	case *pb.Command_RemoveNode:
		return members.Remove(&m.tx, op.RemoveNode)
	case *pb.Command_ReadmitNode:
		return members.Readmit(&m.tx, op.ReadmitNode)
	case *pb.Command_PutDomain:
		return m.domains.Put(op.PutDomain), nil
	case *pb.Command_DeleteDomain:
		return m.deleteDomain(op.DeleteDomain), nil
	case *pb.Command_CreateToken:
		return m.tokens.Create(op.CreateToken), nil
	case *pb.Command_RevokeToken:
		return m.tokens.Revoke(op.RevokeToken), nil
	case *pb.Command_PutWebhook:
		return m.webhooks.Put(op.PutWebhook), nil
	case *pb.Command_DeleteWebhook:
		return m.webhooks.Delete(op.DeleteWebhook), nil
	case *pb.Command_RecordDelivery:
		return m.webhooks.RecordDelivery(op.RecordDelivery)
	case *pb.Command_SweepWebhook:
		return m.webhooks.Sweep(op.SweepWebhook)
	case *pb.Command_RecoverCluster:
		return m.recoverCluster(op.RecoverCluster)
	case *pb.Command_CreateKeyspace:
		return m.createKeyspace(op.CreateKeyspace), nil
	case *pb.Command_RaiseVersion:
		return m.raiseVersion(op.RaiseVersion), nil
	case *pb.Command_GrowKeyspace:
		return m.growKeyspace(op.GrowKeyspace), nil
	case *pb.Command_UpdateKeyspace:
		return m.updateKeyspace(op.UpdateKeyspace), nil
	case *pb.Command_SetClock:
		return m.setClock(op.SetClock)
	case *pb.Command_RequireTokens:
		return m.tokens.Require(op.RequireTokens), nil
	default:
		return nil, ErrUnknownCommand
	}
}

// Restore replaces the state with the one in the stream. A machine that had failed continues from there. If
// the stream cannot be read, the old state remains, in the store and in the machine. If the restored state
// cannot be loaded, the machine fails.
func (m *Machine) Restore(stream io.Reader) error {
	m.cache.ForgetAll()
	defer m.cache.Settle()
	if _, err := m.db.Restore(stream); err != nil {
		return err
	}
	m.failed = m.load()
	return m.failed
}

// Applied returns the index of the last entry that readers can see.
func (m *Machine) Applied() uint64 { return m.applied.Load() }
