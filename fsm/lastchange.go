package fsm

import "github.com/kgs-cluster/kgs/fsm/pb"

// IsChange reports whether a client would miss the command if it were lost. That is true of commands that
// change links, keys or settings, or that record that keys were issued. It is false for the cluster's own
// maintenance, for changes of membership, and for counting visits.
func IsChange(cmd *pb.Command) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_Lease:
		return op.Lease.GetDirect() || op.Lease.GetHandedOut() > 0
	case *pb.Command_Release:
		return op.Release.GetUnseal() || op.Release.GetHandedOut() > 0
	case *pb.Command_ExcludeKeys:
		return !op.ExcludeKeys.GetDryRun()
	case *pb.Command_ResumeCluster:
		return op.ResumeCluster.GetRolledBack()
	case *pb.Command_InitCluster, *pb.Command_RecoverCluster, *pb.Command_RaiseVersion, *pb.Command_RequireTokens, *pb.Command_SetClock,
		*pb.Command_PutNode, *pb.Command_RemoveNode, *pb.Command_ReadmitNode, *pb.Command_ChangeCertificates, *pb.Command_RememberHost,
		*pb.Command_Generate, *pb.Command_GrowKeyspace, *pb.Command_BuildIndex, *pb.Command_ExpireRecords, *pb.Command_KeepAlive,
		*pb.Command_AddVisits, *pb.Command_RecordVisits, *pb.Command_FoldVisits, *pb.Command_RecordDelivery, *pb.Command_SweepWebhook,
		*pb.Command_BeginRestore, *pb.Command_StageBackup, *pb.Command_AbortRestore, *pb.Command_ExpireLinks:
		return false
	}
	return true
}

// reshapesKeys reports whether a command has changed which keys later leases can get, in another way than
// by generating, leasing or excluding them. A restore does that too, but its new state is durable at once.
func reshapesKeys(cmd *pb.Command, result *pb.Result) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_CreateKeyspace:
		return result.Count > 0 || op.CreateKeyspace.GetFloor() > 0
	case *pb.Command_GrowKeyspace:
		return result.Count > 0
	case *pb.Command_UpdateKeyspace, *pb.Command_BurnKeys, *pb.Command_RecoverCluster:
		return result.Code == pb.Code_OK
	case *pb.Command_ResumeCluster:
		return result.Restored != nil
	}
	return false
}
