package fsm

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/linktable"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/urlindex"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// introducedIn returns the lowest command set at which any release has proposed this command with these fields.
// Tests that replay old command sets use it to write only the logs that can exist.
func introducedIn(cmd *pb.Command) uint32 {
	if set := Needs(cmd); set > cmdset.Oldest {
		return set
	}
	return earlySetOf(cmd)
}

func ifUsed(set uint32, used bool) uint32 {
	if used {
		return set
	}
	return cmdset.First
}

// earlySetOf is introducedIn for the commands and fields up to cmdset.Oldest.
func earlySetOf(cmd *pb.Command) uint32 {
	switch op := cmd.Op.(type) {
	// Keys and voucher codes.
	case *pb.Command_Lease:
		return max(
			ifUsed(cmdset.Growth, op.Lease.LastLength),
			ifUsed(cmdset.Jumps, op.Lease.Jump != 0),
			ifUsed(cmdset.SealedLeases, op.Lease.Sealed),
			ifUsed(cmdset.Gaps, op.Lease.Retried))
	case *pb.Command_Release:
		return max(
			ifUsed(cmdset.Growth, slices.ContainsFunc(op.Release.Grants, func(g *pb.Grant) bool { return g.Space != 0 })),
			ifUsed(cmdset.LateRelease, op.Release.Term != 0),
			ifUsed(cmdset.SealedLeases, op.Release.Unseal))
	case *pb.Command_ReturnKeys:
		return ifUsed(cmdset.PartialReturns, op.ReturnKeys.Partly)
	case *pb.Command_CreateKeyspace:
		return max(keyspaceNeeds(op.CreateKeyspace.Keyspace), ifUsed(cmdset.NewSpaceFloors, op.CreateKeyspace.Floor != 0))
	case *pb.Command_BurnKeys:
		return cmdset.ReportedKeys
	case *pb.Command_ConfirmKeyspaces:
		return cmdset.Disasters
	case *pb.Command_GrowKeyspace:
		return cmdset.Growth
	case *pb.Command_UpdateKeyspace:
		u := op.UpdateKeyspace
		return max(
			cmdset.Growth,
			ifUsed(cmdset.RequiredReceipts, u.RequireReceipt != nil),
			ifUsed(cmdset.RaisedFloors, u.Floor != 0),
			ifUsed(cmdset.ExactFloors, u.ExactFloor),
			ifUsed(cmdset.RedeemableCodes, u.AcceptLostRedemptions),
			ifUsed(cmdset.ReportedCodes, u.RedemptionsLost),
			ifUsed(cmdset.Restrictions, u.Restricted != nil),
			ifUsed(cmdset.Retirement, u.Retired != nil),
			ifUsed(cmdset.Disasters, u.Resume != 0))
	case *pb.Command_TakeCodes:
		return max(cmdset.RedeemableCodes, ifUsed(cmdset.BatchStart, op.TakeCodes.GetNotBefore() != 0))
	case *pb.Command_ChangeCode, *pb.Command_RevokeTake:
		return cmdset.RedeemableCodes
	case *pb.Command_UpdateTake:
		u := op.UpdateTake
		return max(cmdset.BatchExpiry, ifUsed(cmdset.BatchStart, u != nil && (u.NotBefore != nil || u.KeepExpiry)))
	case *pb.Command_ExcludeKeys:
		return max(
			cmdset.Exclusions,
			ifUsed(cmdset.SparedCodes, op.ExcludeKeys.GetRevokeIssued()),
			ifUsed(cmdset.ExclusionPreviews, op.ExcludeKeys.GetDryRun()),
			ifUsed(cmdset.Disasters, op.ExcludeKeys.GetInUse() || op.ExcludeKeys.GetReported()))

	// The shortener.
	case *pb.Command_CreateLink:
		c, link := op.CreateLink, op.CreateLink.GetLink()
		return max(
			ifUsed(cmdset.QueryForwarding, link.GetForwardQuery()),
			ifUsed(cmdset.RequiredReceipts, len(c.Receipt) > 0),
			ifUsed(cmdset.ShortKeys, isShortOrDotted(c.Alias)),
			ifUsed(cmdset.LinkVersions, link.GetVersion() != 0),
			ifUsed(cmdset.Domains, c.Domain != ""),
			ifUsed(cmdset.Rules, len(link.GetRules()) > 0 || link.GetPasswordHash() != ""),
			ifUsed(cmdset.LinkHistories, c.History != nil || link.GetWasGenerated()),
			ifUsed(cmdset.Editors, link != nil && (link.Creator != nil || link.UpdatedBy != "")),
			ifUsed(cmdset.PausedLinks, link.GetPaused()),
			ifUsed(cmdset.RestoredLinks, c.History.GetRestore()),
			ifUsed(cmdset.Gaps, c.LeaseLost),
			ifUsed(cmdset.WritersReceipts, c.ByWriter),
			ifUsed(cmdset.KeyspaceSearches, c.FindInKeyspace))
	case *pb.Command_UpdateLink:
		u := op.UpdateLink
		return max(
			ifUsed(cmdset.QueryForwarding, u.ForwardQuery != nil),
			ifUsed(cmdset.LinkVersions, u.IfVersion != nil),
			ifUsed(cmdset.Rules, u.SetRules || len(u.Rules) > 0 || u.PasswordHash != nil),
			ifUsed(cmdset.Editors, u.Owner != nil || u.By != ""),
			ifUsed(cmdset.PausedLinks, u.Paused != nil),
			ifUsed(cmdset.RestoredLinks, u.AllowExpired))
	case *pb.Command_DeleteLink:
		return ifUsed(cmdset.LinkVersions, op.DeleteLink.IfVersion != nil)
	case *pb.Command_VisitLink:
		return ifUsed(cmdset.Rules, op.VisitLink.GetPasswordHash() != "")
	case *pb.Command_SetRetention:
		return cmdset.KeptLinks
	case *pb.Command_BuildIndex:
		if op.BuildIndex.GetIndex() == urlindex.ID {
			return cmdset.BackgroundURLIndex
		}
		return lists.Since(op.BuildIndex.GetIndex())
	case *pb.Command_AddVisits:
		return max(
			ifUsed(cmdset.VisitDetails, hasDetails(op.AddVisits)),
			ifUsed(cmdset.VisitRanges, linktable.HasTimeline(op.AddVisits)))
	case *pb.Command_RecordVisits, *pb.Command_FoldVisits:
		return cmdset.VisitJournal
	case *pb.Command_DeleteVisits:
		return cmdset.VisitDetails
	case *pb.Command_PutDomain:
		put := op.PutDomain
		return max(
			cmdset.Domains,
			ifUsed(cmdset.PausedLinks, put.ExpiredUrl != nil || put.PausedUrl != nil),
			ifUsed(cmdset.DomainSettings, put.TryLowerCase != nil || put.Keyspace != nil))
	case *pb.Command_DeleteDomain:
		return cmdset.Domains
	case *pb.Command_RememberHost, *pb.Command_ForgetHost:
		return cmdset.RememberedHosts
	case *pb.Command_PutWebhook:
		return max(
			cmdset.Webhooks,
			ifUsed(cmdset.WebhookHeaders, op.PutWebhook.GetHeaders() != nil),
			ifUsed(cmdset.UniqueWebhooks, op.PutWebhook.GetUnique()))
	case *pb.Command_RecordDelivery:
		return max(cmdset.Webhooks, ifUsed(cmdset.OversizedEvents, op.RecordDelivery.GetDropped()))
	case *pb.Command_DeleteWebhook, *pb.Command_SweepWebhook:
		return cmdset.Webhooks

	// Administration.
	case *pb.Command_InitCluster:
		return max(keyspacesNeed(op.InitCluster.Keyspaces), ifUsed(cmdset.Founding, op.InitCluster.Uninitialized))
	case *pb.Command_Initialize:
		return cmdset.Founding
	case *pb.Command_RaiseVersion:
		return max(cmdset.Upgrades, op.RaiseVersion.GetVersion())
	case *pb.Command_KeepAlive, *pb.Command_ResumeCluster:
		return cmdset.Downtimes
	case *pb.Command_SetClock:
		return cmdset.ClockCorrection
	case *pb.Command_ExpireRecords:
		return cmdset.RecordExpiry
	case *pb.Command_PutNode:
		return ifUsed(cmdset.BarredNodes, op.PutNode.GetNode().GetBarred())
	case *pb.Command_RemoveNode:
		return ifUsed(cmdset.BarredNodes, op.RemoveNode.Barred)
	case *pb.Command_ReadmitNode:
		return cmdset.BarredNodes
	case *pb.Command_RequireTokens:
		return cmdset.RequiredTokens
	case *pb.Command_CreateToken:
		c := op.CreateToken
		return max(
			ifUsed(cmdset.Domains, c.GetDomain() != ""),
			ifUsed(cmdset.RedeemableCodes, c.GetKeyspace() != ""),
			ifUsed(cmdset.Sessions, c.GetPerson() != ""),
			ifUsed(cmdset.Editors, c.GetRole() == pb.Role_EDITOR),
			ifUsed(cmdset.Restrictions, c.GetCheckout()),
			ifUsed(cmdset.SuppliedTokens, c.GetSupplied()),
			ifUsed(cmdset.SeveralKeyspaces, c.GetKeyspace() != "" && c.GetRole() == pb.Role_WRITE),
			ifUsed(cmdset.SeveralKeyspaces, len(c.GetMoreKeyspaces()) > 0))
	case *pb.Command_ChangeCertificates:
		return cmdset.Certificates
	case *pb.Command_StageBackup:
		return max(backupNeeds(op.StageBackup), ifUsed(cmdset.RestoreJobs, op.StageBackup.GetJob()))
	case *pb.Command_BeginRestore:
		header := op.BeginRestore.GetBackup()
		return max(
			cmdset.RestoreJobs,
			keyspacesNeed(header.GetKeyspaces()),
			ifUsed(cmdset.Domains, header.GetDomainLinks() != 0),
			ifUsed(cmdset.Jumps, op.BeginRestore.Jumps || op.BeginRestore.AutoFloor),
			ifUsed(cmdset.CountedLosses, slices.ContainsFunc(header.GetRecoveries(), func(r *pb.Recovery) bool {
				return r.Losses != nil
			})),
			ifUsed(cmdset.KeptLinks, header.GetExpiredKept() != 0),
			ifUsed(cmdset.CompressedBackups, op.BeginRestore.StateSize != 0),
			ifUsed(cmdset.RestoredRevocations, len(header.GetRevokedTokens()) > 0),
			ifUsed(cmdset.EarlierReceipts, len(header.GetReceiptSecrets()) > 0),
			ifUsed(cmdset.Disasters, op.BeginRestore.Disasters),
			ifUsed(cmdset.RememberedHosts, header.GetHosts() != nil),
			ifUsed(cmdset.OpenDisasters, header.GetHasTokens() || header.GetHasWebhooks()),
			ifUsed(cmdset.Downtimes, header.GetEmptyEntries() != 0))
	case *pb.Command_AbortRestore:
		return cmdset.RestoreJobs
	case *pb.Command_RestoreBackup:
		r := op.RestoreBackup
		return max(
			ifUsed(cmdset.NamedFloors, len(r.Floors) > 0 || r.Grow),
			ifUsed(cmdset.Jumps, r.Jumps || r.AutoFloor),
			ifUsed(cmdset.Disasters, r.Disasters))
	case *pb.Command_RecoverCluster:
		r := op.RecoverCluster
		return max(
			ifUsed(cmdset.NamedFloors, len(r.Floors) > 0 || r.Grow),
			ifUsed(cmdset.Recoveries, r.Version != 0),
			ifUsed(cmdset.BarredNodes, r.GetNode().GetBarred()),
			ifUsed(cmdset.Jumps, r.Jumps || r.AutoFloor),
			ifUsed(cmdset.Copies, r.ClusterId != ""),
			ifUsed(cmdset.Disasters, r.Disaster))
	}
	return cmdset.First
}

// hasDetails reports whether a command has fields of command set 6.
func hasDetails(op *pb.AddVisits) bool {
	return len(op.GetMissed()) > 0 || slices.ContainsFunc(op.GetLinks(), func(l *pb.LinkVisits) bool {
		v := l.GetVisits()
		return len(v.GetHours())+len(v.GetHourCounts())+len(v.GetCountries())+len(v.GetCountryCounts()) > 0
	})
}

// isShortOrDotted reports whether a key has fewer than three characters, or a dot. Such a key needs command
// set 4: a release that only supports command set 3 stores the link, but its front end answers 404 without
// looking the key up.
func isShortOrDotted(key string) bool {
	return key != "" && len(key) < 3 || strings.Contains(key, ".")
}

// backupNeeds returns the command set that the backup's cluster used, given the first part of the backup.
// Staging the part needs that command set. Otherwise a release that only supports command set 1, which does
// not check the number, would restore a backup that newer releases refuse.
func backupNeeds(part *pb.StageBackup) uint32 {
	if part.GetPart() == 0 {
		if header, err := InspectBackup(bytes.NewReader(part.GetData())); err == nil {
			return max(header.Version, cmdset.First)
		}
	}
	return cmdset.First
}

func keyspacesNeed(rows []*pb.Keyspace) uint32 {
	version := uint32(cmdset.First)
	for _, row := range rows {
		version = max(version, keyspaceNeeds(row))
	}
	return version
}

func keyspaceNeeds(row *pb.Keyspace) uint32 {
	switch {
	case row.GetWritersNeedReceipt():
		return cmdset.WritersReceipts
	case row.GetSuspension() != 0:
		return cmdset.Disasters
	case row != nil && SpaceOf(row).IsLong():
		return cmdset.LongForms
	case row.GetNoLeadingZero():
		return cmdset.NoLeadingZero
	case row.GetRetired():
		return cmdset.Retirement
	case row.GetStandalone():
		return cmdset.Standalone
	case row.GetTally() != nil:
		return cmdset.Tallies
	case row.GetRestricted():
		return cmdset.Restrictions
	case row.GetRedeemable():
		return cmdset.RedeemableCodes
	case row.GetFloorAliases() != 0:
		return cmdset.CoveredAliases
	case row.GetCursor()|row.GetJump()|row.GetJumpTerm()|row.GetReached()|row.GetSkipped()|row.GetFloor() != 0:
		return cmdset.Jumps
	case row.GetSeal() != 0:
		return cmdset.SealedLeases
	case row.GetRequireReceipt():
		return cmdset.RequiredReceipts
	case row.GetNextBurned() != 0, row.GetRegained() != 0:
		return cmdset.Recoveries
	case row != nil && row.Grow != nil:
		return cmdset.Growth
	case row.GetCaseInsensitive():
		return cmdset.Folding
	}
	return cmdset.First
}
