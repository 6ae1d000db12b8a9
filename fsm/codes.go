package fsm

import "github.com/kgs-cluster/kgs/fsm/pb"

// usesCodes reports whether a command needs cmdset.RedeemableCodes for something other than the row of a key space.
func usesCodes(cmd *pb.Command) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_TakeCodes, *pb.Command_ChangeCode, *pb.Command_RevokeTake:
		return true
	case *pb.Command_UpdateKeyspace:
		return op.UpdateKeyspace.GetAcceptLostRedemptions()
	case *pb.Command_CreateToken:
		return op.CreateToken.GetKeyspace() != ""
	}
	return false
}
