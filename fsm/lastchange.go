package fsm

import "github.com/kgs-cluster/kgs/fsm/pb"

// IsChange reports whether a client would miss the command if it were lost: it changes links,
// keys or settings, or says that keys were issued. The cluster's own upkeep, its members and
// counted visits are no changes.
func IsChange(cmd *pb.Command) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_Lease:
		return op.Lease.GetDirect() || op.Lease.GetHandedOut() > 0
	case *pb.Command_Release:
		return op.Release.GetUnseal() || op.Release.GetHandedOut() > 0
	case *pb.Command_ExcludeKeys:
		return !op.ExcludeKeys.GetDryRun()
	case *pb.Command_InitCluster, *pb.Command_RecoverCluster, *pb.Command_RaiseVersion, *pb.Command_RequireTokens, *pb.Command_SetClock,
		*pb.Command_PutNode, *pb.Command_RemoveNode, *pb.Command_ReadmitNode, *pb.Command_ChangeCertificates,
		*pb.Command_Generate, *pb.Command_GrowKeyspace, *pb.Command_BuildIndex, *pb.Command_ExpireRecords,
		*pb.Command_AddVisits, *pb.Command_RecordVisits, *pb.Command_FoldVisits, *pb.Command_RecordDelivery, *pb.Command_SweepWebhook,
		*pb.Command_BeginRestore, *pb.Command_StageBackup, *pb.Command_AbortRestore:
		return false
	}
	return true
}

// burnsKeys reports whether a command is a recovery, sets a floor, or has the report of another history.
// A restore burns keys too, but its new state is durable at once.
func burnsKeys(cmd *pb.Command) bool {
	hasFloor := cmd.GetUpdateKeyspace().GetFloor() > 0 || cmd.GetCreateKeyspace().GetFloor() > 0
	return hasFloor || cmd.GetRecoverCluster() != nil || cmd.GetBurnKeys() != nil
}
