package fsm

import (
	"fmt"
	"io"
	"maps"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/changelog"
	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/codec"
	"github.com/kgs-cluster/kgs/fsm/internal/linkcache"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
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
	sessions      map[uint64]*session
	dirtySessions []*session
	swept         int64 // minute of the last sweep of sessions
	chains        chainRing
	failed        error                // sticky: after an error, the machine applies nothing
	staged        *pb.Staged           // nil if no backup is staged
	tokens        map[string]*pb.Token // by id; rows are replaced, not modified, because published shares them
	owners        map[string]uint64    // number of links by owner, without zeros
	dirtyOwners   []string             // changed by the current entry, possibly with duplicates
	domains       domainState
	indexes       []startedIndex   // ordered by id
	tagChanges    map[string]int64 // what the current entry adds to rows of tagCounts

	jobs            []*pb.RestoreJob               // newest first
	jobsUnpublished bool                           // publishedJobs is older than the state
	restoring       func(index, term uint64) error // set while the current entry restores a backup, and ends the entry
	switching       *preparation                   // taken from prepared by the current batch

	hooks webhooks

	entry     entryContext
	lastLease leaseRow
	lastKeys  keyRun
	watched   []watchedRun
	sums      sumJournal
	visitRow  visitRow // scratch

	// For readers.
	mu             sync.RWMutex
	published      published
	applied        atomic.Uint64
	version        atomic.Uint32
	revision       atomic.Uint64
	readFolding    atomic.Pointer[spacerow.Folding] // separate from published, because every redirect reads it
	urlsIndexed    atomic.Bool                      // the index covers all links
	readIndexes    atomic.Pointer[[]listIndex]
	readDomains    atomic.Pointer[DomainSet]
	tokensRequired atomic.Bool
	compared       atomic.Uint64 // number of entries whose chain was compared
	cache          linkcache.Cache
	waiters        waiters
	changes        *ChangeLog
	publishedJobs  []RestoreJob // guarded by mu, like jobsChanged
	jobsChanged    chan struct{}

	prepared chan *preparation // holds the preparation while no goroutine works on it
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
	indexed     bool  // the entry has indexed its share of older URLs
	renewed     int   // URL index rows that the entry has written for older links
	moved       int   // runs moved out of quarantine, minus runs returned
	tokensSwept int64 // no token had expired at this time
	claimed     bool  // the entry has claimed its share of existing aliases
}

// published is a copy of rows that readers need often.
type published struct {
	clusterID string
	secret    []byte
	spaces    map[string][]publishedSpace // by name; one element for each length
	tokens    map[string]*pb.Token
}

type publishedSpace struct {
	id   uint32
	perm *keyspace.Permutation
	list *keyspace.Blocklist
}

// New returns the machine over the state in db.
func New(db *store.DB) (*Machine, error) {
	m := &Machine{db: db, changes: NewChangeLog(), prepared: make(chan *preparation, 1)}
	m.prepared <- &preparation{}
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
	if err := m.loadStaged(); err != nil {
		return err
	}
	if err := m.loadJobs(); err != nil {
		return err
	}
	if err := m.loadOwners(); err != nil {
		return err
	}
	if err := m.loadDomains(); err != nil {
		return err
	}
	if err := m.loadSums(); err != nil {
		return err
	}
	if err := m.loadIndexes(); err != nil {
		return err
	}
	if err := m.loadTokens(); err != nil {
		return err
	}
	if err := m.loadWebhooks(); err != nil {
		return err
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
	m.swept, m.dirtySessions, m.watched = 0, nil, nil
	m.lastLease, m.lastKeys = leaseRow{}, keyRun{}
	m.chains = chainRing{}
	applied := m.db.Applied()
	m.chains.add(applied.Index, applied.Chain)
	if err := m.loadSessions(); err != nil {
		return err
	}
	m.publish()
	m.publishJobs()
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
	p := published{clusterID: m.tx.State.ClusterId, secret: m.tx.State.ReceiptSecret, tokens: maps.Clone(m.tokens),
		spaces: make(map[string][]publishedSpace, len(m.lengths))}
	for _, s := range m.spaces {
		p.spaces[s.row.Name] = append(p.spaces[s.row.Name], publishedSpace{s.row.Id, s.perm, s.list})
	}
	m.mu.Lock()
	m.published = p
	m.mu.Unlock()
	folding := m.folding
	m.readFolding.Store(&folding)
	m.publishIndexes()
	m.publishDomains()
	m.version.Store(cmdset.Of(m.tx.State))
	m.tokensRequired.Store(m.tx.State.TokensRequired)
	m.urlsIndexed.Store(isURLIndexFull(m.tx.State))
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
	defer m.endSwitch()
	results := make([][]*pb.Result, len(entries))
	for i, e := range entries {
		var err error
		if results[i], err = m.applyEntry(e); err != nil {
			m.failed = fmt.Errorf("log entry %d: %w", e.Index, err)
			return nil, m.failed
		}
	}
	m.endSwitch() // before a later job of this batch is published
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
	if m.jobsUnpublished {
		m.publishJobs()
	}
	if m.hooks.unpublished {
		m.hooks.publish()
	}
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
		return m.recall(&entry), nil
	}
	if err := m.compareChains(&entry); err != nil {
		return nil, err
	}
	m.tx.Entry = txn.Entry{
		Index: e.Index, Term: e.Term, Last: m.tx.Batch.Applied(), Committed: entry.CheckIndex,
		Time: entry.Time, Version: entry.Version, Node: entry.Node, Alone: len(entry.Commands) == 1,
	}
	m.entry = entryContext{}
	m.tx.State.Clock = max(m.tx.State.Clock, entry.Time)
	results := make([]*pb.Result, len(entry.Commands))
	for i, cmd := range entry.Commands {
		result, err := m.applyOnce(cmd)
		if err != nil {
			return nil, err
		}
		results[i] = result
	}
	m.sweepSessions()
	m.sweepIdempotency(m.tx.SweepBy(), 2*len(entry.Commands)+8)
	if m.restoring == nil { // a restoration needs the staged backup, and has already counted the links
		m.sweepStaged()
		if err := m.sweepLinks(2*len(entry.Commands) + 8); err != nil {
			return nil, err
		}
	}
	m.writeChanged()
	if m.restoring != nil && m.tx.Damage() == nil {
		return results, m.replaceState(e.Index, e.Term)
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

// writeChanged writes the rows that nearly every command changes. It runs once per entry.
func (m *Machine) writeChanged() {
	for _, s := range m.spaces {
		if s.dirty {
			m.tx.Put(store.Keyspaces, schema.SpaceKey(s.row.Id), s.row)
			s.dirty = false
		}
	}
	for _, s := range m.dirtySessions {
		m.tx.Put(store.Sessions, requestKey(s.id, 0)[:8], s.row)
		m.writeAnswers(s)
		s.dirty = false
	}
	m.dirtySessions = m.dirtySessions[:0]
	m.writeWebhooks()
	m.writeSums()
	m.writeOwners()
	m.writeDomains()
	m.writeTagCounts()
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
		return m.buildIndex(op.BuildIndex)
	case *pb.Command_Generate:
		return m.generate(op.Generate), nil
	case *pb.Command_Lease:
		return m.lease(op.Lease), nil
	case *pb.Command_Release:
		return m.release(op.Release), nil
	case *pb.Command_ReturnKeys:
		return m.returnKeys(op.ReturnKeys), nil
	case *pb.Command_StageBackup:
		return m.stageBackup(op.StageBackup), nil
	case *pb.Command_RestoreBackup:
		return m.restoreBackup(op.RestoreBackup)
	case *pb.Command_BeginRestore:
		return m.beginRestore(op.BeginRestore, cmd.Idempotency), nil
	case *pb.Command_AbortRestore:
		return m.abortRestore(op.AbortRestore), nil
	case *pb.Command_InitCluster:
		return m.initCluster(op.InitCluster), nil
	case *pb.Command_PutNode:
		return m.putNode(op.PutNode)
	case *pb.Command_RemoveNode:
		return m.removeNode(op.RemoveNode)
	case *pb.Command_ReadmitNode:
		return m.readmitNode(op.ReadmitNode)
	case *pb.Command_PutDomain:
		return m.putDomain(op.PutDomain), nil
	case *pb.Command_DeleteDomain:
		return m.deleteDomain(op.DeleteDomain), nil
	case *pb.Command_CreateToken:
		return m.createToken(op.CreateToken), nil
	case *pb.Command_RevokeToken:
		return m.revokeToken(op.RevokeToken), nil
	case *pb.Command_PutWebhook:
		return m.putWebhook(op.PutWebhook), nil
	case *pb.Command_DeleteWebhook:
		return m.deleteWebhook(op.DeleteWebhook), nil
	case *pb.Command_RecordDelivery:
		return m.recordDelivery(op.RecordDelivery)
	case *pb.Command_SweepWebhook:
		return m.sweepWebhook(op.SweepWebhook)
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
		return m.requireTokens(op.RequireTokens), nil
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
