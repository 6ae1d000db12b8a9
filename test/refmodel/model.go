// Package refmodel is a reference model of the state machine in package fsm, written as simply
// as possible: an array stores what each position of a key space is used for, and a map stores
// the links. There are no runs and there is no store. The model shares only the permutation
// with the state machine and defines its own constants, so a mistake in one of the two becomes a
// difference. Tests use it to check the state machine, and to replay the log of a whole cluster.
//
// Programs should not import this package: its names may change in any release.
package refmodel

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Milliseconds.
const (
	second = 1000
	minute = 60 * second
	hour   = 60 * minute
)

// Model is the state. Its fields may be read, but only Apply may change them.
type Model struct {
	State    *pb.ClusterState // its counters of links and records are maintained like the others
	Spaces   []*Space         // ordered by id
	Links    map[string]*pb.Link
	Visits   map[string]*pb.Visits
	Domains  map[string]*pb.Domain
	Hosts    *pb.Hosts
	Codes    map[string]*Codes // by key space; one that is missing has none
	Nodes    map[string]*pb.Node
	Tokens   map[string]*pb.Token
	Sessions map[uint64]*Session
	Records  map[string]*Record
	Staged   *Staged          // nil if nothing is staged
	Jobs     []*pb.RestoreJob // newest first

	Certificates map[string]proto.Message // all rows of that table

	excluded exclusions
	reported map[string]*pb.ForeignKeys // by permutation

	endedTokens map[endedKind][]endedToken // oldest first

	journal []journalRow // of visits, oldest first
	batches []batchID    // latest first

	expiring []expiry // of Records, ordered by time
	swept    int64    // the minute of the last sweep of sessions

	index, term uint64 // of the current entry
	lastIndex   uint64 // of the previous entry
	lastTerm    uint64 // of the previous entry
	time        int64  // of the current entry, as are the following fields
	version     uint32
	node        string // the proposer
	alone       bool   // the entry has only one command
	committed   uint64 // the author of the entry knew that entries up to this one were committed
	toMove      int    // runs that it may still move out of quarantine
	indexed     uint64 // the last entry in which the URL index grew
	claimed     uint64 // the last entry in which a new alias made a key space claim others
	restored    func() // completes a restore at the end of its entry
}

// New returns the state before the first entry.
func New() *Model {
	return &Model{
		State:        &pb.ClusterState{NextLease: 1, NextKeyspace: 1},
		Links:        map[string]*pb.Link{},
		Visits:       map[string]*pb.Visits{},
		Nodes:        map[string]*pb.Node{},
		Tokens:       map[string]*pb.Token{},
		Sessions:     map[uint64]*Session{},
		Records:      map[string]*Record{},
		Domains:      map[string]*pb.Domain{},
		Hosts:        &pb.Hosts{},
		Certificates: map[string]proto.Message{},
		excluded:     exclusions{},
		reported:     map[string]*pb.ForeignKeys{},
		endedTokens:  map[endedKind][]endedToken{},
	}
}

// Apply applies an entry. It returns a result without text for each command, or nil for a
// command that no command set supports. The model keeps parts of e, so the caller must not modify
// it.
func (m *Model) Apply(index, term uint64, e *pb.Entry) []*pb.Result {
	m.lastIndex = m.index
	m.lastTerm = m.term
	m.committed = e.CheckIndex
	m.index = index
	m.term = term
	m.time = e.Time
	m.version = e.Version
	m.node = e.Node
	m.alone = len(e.Commands) == 1
	m.State.Clock = max(m.State.Clock, e.Time)
	m.toMove = maxQuarantineRows
	m.noticeDowntime(e.NewLeader)
	results := make([]*pb.Result, len(e.Commands))
	for i, c := range e.Commands {
		results[i] = m.request(c)
	}
	m.stamp(e.NewLeader)

	m.sweepSessions()
	m.sweepRecords(m.sweepBy(), 2*len(e.Commands)+8)
	m.sweepStaged()
	if m.restored == nil {
		m.sweepLinks(m.dueBy(), 2*len(e.Commands)+8)
	}

	m.State.IdempotencyRecords = uint64(len(m.Records))
	if m.restored != nil {
		m.restored()
		m.countExclusions()
		m.restored = nil
	}
	return results
}

func (m *Model) minute() int64 { return m.State.Clock / minute * minute }

func code(c pb.Code) *pb.Result { return &pb.Result{Code: c} }

// execute applies a command that has not been applied before.
func (m *Model) execute(c *pb.Command) *pb.Result {
	r := m.dispatch(c)
	if r == nil {
		return nil
	}

	if len(m.excluded) > 0 && movesKeys(c) {
		m.countExclusions()
	}

	r.Index, r.Term = m.index, m.term
	if m.since(12) && r.Code == pb.Code_OK && isForClient(c) {
		m.State.ChangeIndex, m.State.ChangeTerm = m.index, m.term
		m.State.EmptyBeforeChange = m.State.EmptyEntries
	}
	return r
}

// dispatch returns nil for a command that the model does not know.
func (m *Model) dispatch(c *pb.Command) *pb.Result {
	switch op := c.Op.(type) {
	case *pb.Command_InitCluster:
		return m.initCluster(op.InitCluster)
	case *pb.Command_Initialize:
		return m.initialize()
	case *pb.Command_PutNode:
		return m.putNode(op.PutNode.Node)
	case *pb.Command_RemoveNode:
		return m.removeNode(op.RemoveNode)
	case *pb.Command_ReadmitNode:
		return m.readmitNode(op.ReadmitNode.Id)
	case *pb.Command_CreateToken:
		return m.createToken(op.CreateToken)
	case *pb.Command_RevokeToken:
		return m.revokeToken(op.RevokeToken.Id)
	case *pb.Command_ChangeCertificates:
		return m.changeCertificates(op.ChangeCertificates)
	case *pb.Command_PutDomain:
		return m.putDomain(op.PutDomain)
	case *pb.Command_DeleteDomain:
		return m.deleteDomain(op.DeleteDomain.Name)
	case *pb.Command_RememberHost:
		return m.rememberHost(op.RememberHost.Name)
	case *pb.Command_ForgetHost:
		return m.forgetHost(op.ForgetHost.Name)
	case *pb.Command_PutWebhook:
		return m.putWebhook(op.PutWebhook)
	case *pb.Command_RecordDelivery:
		return code(pb.Code_OK)
	case *pb.Command_CreateKeyspace:
		return m.createKeyspace(op.CreateKeyspace)
	case *pb.Command_GrowKeyspace:
		return m.growKeyspace(op.GrowKeyspace)
	case *pb.Command_UpdateKeyspace:
		return m.updateKeyspace(op.UpdateKeyspace)
	case *pb.Command_SetRetention:
		return m.setRetention(op.SetRetention)
	case *pb.Command_ExpireLinks:
		return m.expireLinks(op.ExpireLinks)
	case *pb.Command_SetClock:
		return m.setClock(op.SetClock)
	case *pb.Command_ExpireRecords:
		return m.expireRecords(op.ExpireRecords)
	case *pb.Command_RequireTokens:
		m.State.TokensRequired = op.RequireTokens.Required
		return code(pb.Code_OK)
	case *pb.Command_RecoverCluster:
		return m.recoverCluster(op.RecoverCluster)
	case *pb.Command_KeepAlive:
		return m.keepAlive()
	case *pb.Command_ResumeCluster:
		return m.resumeCluster(op.ResumeCluster)
	case *pb.Command_RaiseVersion:
		return m.raiseVersion(op.RaiseVersion.Version)
	case *pb.Command_BuildIndex:
		return m.buildIndex(op.BuildIndex)
	case *pb.Command_Generate:
		return m.generate(op.Generate)
	case *pb.Command_Lease:
		if m.isRedeemable(op.Lease.Keyspace) {
			return code(pb.Code_REDEEMABLE)
		}
		return m.lease(op.Lease)
	case *pb.Command_ExcludeKeys:
		return m.excludeKeys(op.ExcludeKeys)
	case *pb.Command_ConfirmKeyspaces:
		return m.confirmKeyspaces()
	case *pb.Command_BurnKeys:
		return m.burnKeys(op.BurnKeys)
	case *pb.Command_TakeCodes:
		return m.takeCodes(op.TakeCodes, c.Idempotency.GetKey())
	case *pb.Command_ChangeCode:
		return m.changeCode(op.ChangeCode)
	case *pb.Command_RevokeTake:
		return m.revokeBatch(op.RevokeTake)
	case *pb.Command_UpdateTake:
		return m.updateBatch(op.UpdateTake)
	case *pb.Command_Release:
		return m.release(op.Release)
	case *pb.Command_ReturnKeys:
		return m.returnKeys(op.ReturnKeys)
	case *pb.Command_CreateLink:
		return m.createLink(op.CreateLink)
	case *pb.Command_UpdateLink:
		return m.updateLink(op.UpdateLink)
	case *pb.Command_VisitLink:
		return m.visitLink(op.VisitLink.Key, op.VisitLink.PasswordHash)
	case *pb.Command_DeleteVisits:
		return m.deleteVisits(op.DeleteVisits)
	case *pb.Command_RecordVisits:
		return m.recordVisits(op.RecordVisits)
	case *pb.Command_FoldVisits:
		return m.foldVisits(op.FoldVisits)
	case *pb.Command_AddVisits:
		return m.addCommandedVisits(op.AddVisits)
	case *pb.Command_DeleteLink:
		return m.deleteLinkAs(op.DeleteLink)
	case *pb.Command_BeginRestore:
		return m.beginRestore(op.BeginRestore, c.Idempotency)
	case *pb.Command_AbortRestore:
		return m.abortRestore(op.AbortRestore)
	case *pb.Command_StageBackup:
		return m.stageBackup(op.StageBackup)
	case *pb.Command_RestoreBackup:
		return m.restoreBackup(op.RestoreBackup)
	default:
		return nil
	}
}

func isForClient(c *pb.Command) bool {
	switch c.Op.(type) {
	case *pb.Command_CreateLink, *pb.Command_UpdateLink, *pb.Command_DeleteLink, *pb.Command_VisitLink, *pb.Command_DeleteVisits,
		*pb.Command_TakeCodes, *pb.Command_ChangeCode, *pb.Command_RevokeTake, *pb.Command_UpdateTake, *pb.Command_ReturnKeys,
		*pb.Command_CreateKeyspace, *pb.Command_UpdateKeyspace, *pb.Command_BurnKeys, *pb.Command_CreateToken, *pb.Command_RevokeToken,
		*pb.Command_PutDomain, *pb.Command_DeleteDomain, *pb.Command_ForgetHost, *pb.Command_PutWebhook, *pb.Command_SetRetention, *pb.Command_RestoreBackup,
		*pb.Command_Initialize, *pb.Command_ConfirmKeyspaces:
		return true
	case *pb.Command_ExcludeKeys:
		return !c.GetExcludeKeys().GetDryRun()
	case *pb.Command_ResumeCluster:
		return c.GetResumeCluster().GetRolledBack()
	}
	return c.GetLease().GetDirect() ||
		c.GetRelease().GetUnseal() ||
		c.GetLease().GetHandedOut()+c.GetRelease().GetHandedOut() > 0
}

func (m *Model) initCluster(op *pb.InitCluster) *pb.Result {
	if m.State.ClusterId != "" {
		return code(pb.Code_OK)
	}
	if op.ClusterId == "" || len(op.ReceiptSecret) == 0 {
		return code(pb.Code_INVALID)
	}

	var spaces []*Space
	names := map[string]bool{}
	for i, row := range op.Keyspaces {
		perm, err := keyspace.NewPermutation(SpaceOf(row), row.PermutationKey)
		if err != nil || SpaceOf(row).IsLong() || names[row.Name] {
			return code(pb.Code_INVALID)
		}

		names[row.Name] = true
		row = &pb.Keyspace{
			Name:           row.Name,
			Alphabet:       row.Alphabet,
			Length:         row.Length,
			Prefix:         row.Prefix,
			Check:          row.Check,
			PermutationKey: row.PermutationKey,
			Id:             uint32(i + 1),
			CreatedAt:      m.State.Clock,
		}

		spaces = append(spaces, newSpace(row, perm))
	}

	m.Spaces = spaces
	if m.since(13) {
		m.beginTallies()
	}

	m.State.ClusterId, m.State.ReceiptSecret = op.ClusterId, op.ReceiptSecret
	m.State.NextKeyspace += uint32(len(spaces))
	if op.Uninitialized {
		m.use(20)
		m.State.Uninitialized = true
	}
	return code(pb.Code_OK)
}

func (m *Model) initialize() *pb.Result {
	if !m.State.Uninitialized {
		return code(pb.Code_ALREADY_INITIALIZED)
	}
	m.State.Uninitialized = false
	return code(pb.Code_OK)
}

func (m *Model) raiseVersion(to uint32) *pb.Result {
	if !m.alone || to > m.version {
		return code(pb.Code_INVALID)
	}
	m.use(to)
	return code(pb.Code_OK)
}

func (m *Model) use(version uint32) {
	if max(m.State.Version, 1) < 2 && version >= 2 {
		m.State.UrlsIndexed = m.State.Links > 0
	}

	for _, s := range m.Spaces {
		if version >= 3 && !m.since(3) && m.Space(s.Row.Name) == s {
			s.burnNext(s.Row.HighWaterMark, margin{adoptMargin, widened(true), false}) // recoveries before command set 3 did not record this
		}
	}

	if version >= 6 && !m.since(6) && m.State.Misses > 0 {
		m.Visits[defaultMisses] = &pb.Visits{Visits: m.State.Misses}
	}
	if version >= 12 && !m.since(12) {
		m.State.ChangeIndex, m.State.ChangeTerm = m.lastIndex, m.lastTerm
	}
	if version >= 7 && !m.since(7) {
		m.estimateReissued()
	}
	if version >= 13 {
		m.beginTallies()
	}
	if first := m.Space(""); version >= 20 && !m.since(2) && m.State.NextLease == 1 && first != nil {
		first.Row.WritersNeedReceipt = true
	}
	if version >= 20 && !m.since(20) {
		m.State.LastUnsplitLease = m.State.NextLease - 1
	}

	m.State.Version = max(m.State.Version, version)
}

func (m *Model) putNode(n *pb.Node) *pb.Result {
	if n.GetId() == "" {
		return code(pb.Code_INVALID)
	}
	if old := m.Nodes[n.Id]; old != nil && old.Removed == (old.DiskId == n.DiskId) {
		return code(pb.Code_NODE_CONFLICT)
	} else if old != nil && old.Barred {
		return code(pb.Code_NODE_BARRED)
	}
	m.Nodes[n.Id] = n
	return code(pb.Code_OK)
}

func (m *Model) removeNode(op *pb.RemoveNode) *pb.Result {
	old := m.Nodes[op.Id]
	if old == nil && op.Barred && op.Id != "" {
		old = &pb.Node{Id: op.Id}
	}
	if old == nil || old.Removed && (!op.Barred || old.Barred) {
		return code(pb.Code_NODE_NOT_FOUND)
	}
	row := proto.CloneOf(old)
	row.Removed, row.Barred = true, op.Barred
	m.Nodes[op.Id] = row
	return code(pb.Code_OK)
}

func (m *Model) readmitNode(id string) *pb.Result {
	if m.Nodes[id] == nil {
		return code(pb.Code_NODE_NOT_FOUND)
	}
	m.Nodes[id] = proto.CloneOf(m.Nodes[id])
	m.Nodes[id].Barred = false
	return code(pb.Code_OK)
}
