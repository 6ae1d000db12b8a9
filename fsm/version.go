package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Version is the newest version of the command set that this package supports. A cluster uses the newest
// version that all its members support, so nodes of two releases can work together: RaiseVersion
// switches the cluster to a version, and until then its commands are not proposed and its changed
// effects do not apply. The versions are:
//
//	1  the first version
//	2  RaiseVersion; floors for single key spaces in a restore or recovery; key spaces
//	   that grow; links that forward queries; a URL index that is only built when
//	   needed; case-insensitive key spaces
//	3  SetClock; floors for new key spaces; the state records recoveries, and the
//	   positions that may have been issued in the next length of a key space that does
//	   not grow; ReturnKeys that skips keys; Release after the term of the lease;
//	   RequireTokens; frequent referrers displace rare ones
//	4  ReadmitNode; barred nodes; key spaces that require receipts; receipts with which
//	   anybody can create links; links with keys such as 1 and a.b, see isShortOrDotted
//	5  restore jobs: BeginRestore, AbortRestore;
//	   BuildIndex; links have versions, on which changes can depend; a new key space
//	   skips keys for each recovery
//	6  domains; redirect rules; link passwords; visits by country and hour; webhooks;
//	   no receipt returns keys that were taken before a recovery
//	7  a backup that is ahead of the log when its job starts stays ahead; a clock that is
//	   ahead for a moment expires no tokens and idempotency records;
//	   leases jump, and margins cover that; automatic floors; floors for key spaces that exist;
//	   a restore keeps the number of recoveries that the backup knows of; sealed leases
//	8  jumps land among the lowest unused positions, so returned buffers do not move the leases up
//
// A new command, a new field of a command or a changed effect needs a new version, unless the newest one has
// not been released yet. Add it to this list and to [Needs], and make a changed effect depend on
// Machine.uses. The text of a refusal is an effect, too: it is stored for retries, so it enters the hash
// chain.
const Version = 8

// Needs returns the lowest version of the command set that has this command with these fields.
func Needs(cmd *pb.Command) uint32 {
	needs := func(version uint32, used bool) uint32 {
		if used {
			return version
		}
		return 1
	}
	if usesRulesOrPassword(cmd) {
		return 6
	}
	switch op := cmd.Op.(type) {
	case *pb.Command_RaiseVersion:
		return max(op.RaiseVersion.GetVersion(), 2)
	case *pb.Command_SetClock, *pb.Command_RequireTokens:
		return 3
	case *pb.Command_ReadmitNode:
		return 4
	case *pb.Command_BuildIndex:
		return listIndex(op.BuildIndex.GetIndex()).since()
	case *pb.Command_AddVisits:
		return needs(6, hasDetails(op.AddVisits))
	case *pb.Command_DeleteVisits:
		return 6
	case *pb.Command_DeleteLink:
		return needs(5, op.DeleteLink.IfVersion != nil)
	case *pb.Command_PutDomain, *pb.Command_DeleteDomain:
		return 6
	case *pb.Command_CreateToken:
		return needs(6, op.CreateToken.GetDomain() != "")
	case *pb.Command_PutWebhook, *pb.Command_DeleteWebhook, *pb.Command_RecordDelivery, *pb.Command_SweepWebhook:
		return 6
	case *pb.Command_PutNode:
		return needs(4, op.PutNode.GetNode().GetBarred())
	case *pb.Command_RemoveNode:
		return needs(4, op.RemoveNode.Barred)
	case *pb.Command_GrowKeyspace:
		return 2
	case *pb.Command_UpdateKeyspace:
		return max(2, needs(4, op.UpdateKeyspace.RequireReceipt != nil), needs(7, op.UpdateKeyspace.Floor != 0))
	case *pb.Command_InitCluster:
		return keyspacesNeed(op.InitCluster.Keyspaces)
	case *pb.Command_CreateKeyspace:
		return max(keyspaceNeeds(op.CreateKeyspace.Keyspace), needs(3, op.CreateKeyspace.Floor != 0))
	case *pb.Command_ReturnKeys:
		return needs(3, op.ReturnKeys.Partly)
	case *pb.Command_CreateLink:
		return max(needs(2, op.CreateLink.GetLink().GetForwardQuery()), needs(4, len(op.CreateLink.Receipt) > 0 || isShortOrDotted(op.CreateLink.Alias)),
			needs(5, op.CreateLink.GetLink().GetVersion() != 0), needs(6, op.CreateLink.Domain != ""))
	case *pb.Command_UpdateLink:
		return max(needs(2, op.UpdateLink.ForwardQuery != nil), needs(5, op.UpdateLink.IfVersion != nil))
	case *pb.Command_Lease:
		return max(needs(2, op.Lease.LastLength), needs(7, op.Lease.Jump != 0 || op.Lease.Sealed))
	case *pb.Command_Release:
		return max(needs(2, slices.ContainsFunc(op.Release.Grants, func(g *pb.Grant) bool { return g.Space != 0 })), needs(3, op.Release.Term != 0),
			needs(7, op.Release.Unseal))
	case *pb.Command_StageBackup:
		return max(backupNeeds(op.StageBackup), needs(5, op.StageBackup.GetJob()))
	case *pb.Command_BeginRestore:
		return max(5, needs(6, op.BeginRestore.GetBackup().GetDomainLinks() != 0), needs(7, op.BeginRestore.Jumps || op.BeginRestore.AutoFloor),
			needs(7, slices.ContainsFunc(op.BeginRestore.GetBackup().GetRecoveries(), func(r *pb.Recovery) bool { return r.Losses != nil })),
			keyspacesNeed(op.BeginRestore.GetBackup().GetKeyspaces()))
	case *pb.Command_AbortRestore:
		return 5
	case *pb.Command_RestoreBackup:
		return max(needs(2, len(op.RestoreBackup.Floors) > 0 || op.RestoreBackup.Grow), needs(7, op.RestoreBackup.Jumps || op.RestoreBackup.AutoFloor))
	case *pb.Command_RecoverCluster:
		return max(needs(2, len(op.RecoverCluster.Floors) > 0 || op.RecoverCluster.Grow), needs(3, op.RecoverCluster.Version != 0),
			needs(4, op.RecoverCluster.GetNode().GetBarred()), needs(7, op.RecoverCluster.Jumps || op.RecoverCluster.AutoFloor))
	}
	return 1
}

// isShortOrDotted reports whether a key has fewer than three characters, or a dot. Front ends of version 3
// answer 404 for such a key without looking it up, although their state machine stores the link like any
// other.
func isShortOrDotted(key string) bool {
	return key != "" && len(key) < 3 || strings.Contains(key, ".")
}

// backupNeeds returns the version of the command set that the backup's cluster used, given the first part of
// the backup. A program of version 1 does not check this version, so it would restore a backup that newer
// programs refuse.
func backupNeeds(part *pb.StageBackup) uint32 {
	if part.GetPart() == 0 {
		if header, err := InspectBackup(bytes.NewReader(part.GetData())); err == nil {
			return max(header.Version, 1)
		}
	}
	return 1
}

func keyspacesNeed(rows []*pb.Keyspace) uint32 {
	version := uint32(1)
	for _, row := range rows {
		version = max(version, keyspaceNeeds(row))
	}
	return version
}

func keyspaceNeeds(row *pb.Keyspace) uint32 {
	switch {
	case row.GetCursor()|row.GetJump()|row.GetJumpTerm()|row.GetReached()|row.GetSkipped()|row.GetFloor() != 0, row.GetSeal() != 0:
		return 7
	case row.GetRequireReceipt():
		return 4
	case row.GetNextBurned() != 0, row.GetRegained() != 0:
		return 3
	case row != nil && (row.Grow != nil || row.CaseInsensitive):
		return 2
	}
	return 1
}

// Version returns the version of the command set that the cluster uses. It is for
// readers; commands call uses.
func (m *Machine) Version() uint32 { return m.version.Load() }

func inUse(state *pb.ClusterState) uint32 { return max(state.Version, 1) }

// uses reports whether the cluster uses this version of the command set, or a newer
// one, for the current command.
func (m *Machine) uses(version uint32) bool { return inUse(m.state) >= version }

func (m *Machine) raiseVersion(op *pb.RaiseVersion) *pb.Result {
	if !m.entry.alone || op.Version > m.entry.version {
		return refuse(pb.Code_INVALID, "version %d in an entry of version %d", op.Version, m.entry.version)
	}
	m.use(op.Version)
	m.unpublished = true
	return &pb.Result{}
}

// use switches to a version of the command set, unless the cluster already uses a newer one.
func (m *Machine) use(version uint32) {
	if inUse(m.state) < 2 && version >= 2 {
		m.state.UrlsIndexed = m.state.Links > 0 // version 1 always had the index
	}
	if !m.uses(3) && version >= 3 {
		m.burnBeyondUsedUp()
	}
	if !m.uses(6) && version >= 6 {
		m.adoptMisses()
	}
	if !m.uses(7) && version >= 7 {
		m.estimateReissued()
	}
	m.state.Version = max(m.state.Version, version)
}

// burnBeyondUsedUp burns the start of the next length of all key spaces that are used up and have not grown:
// keys may have been issued there, which recoveries did not record before version 3.
func (m *Machine) burnBeyondUsedUp() {
	for _, lengths := range m.lengths {
		if s := lengths[len(lengths)-1]; s.row.HighWaterMark == s.perm.Size() {
			burnNext(s.row, s.row.HighWaterMark, adoptedMargin(true))
			s.dirty = true
		}
	}
}

// checkVersion returns an error if the state was written with a newer version of the command set: this
// program would change it differently from the other members.
func checkVersion(state *pb.ClusterState) error {
	if state.Version > Version {
		return fmt.Errorf("commands of version %d, this program knows %d: %w", state.Version, Version, store.ErrVersion)
	}
	return nil
}
