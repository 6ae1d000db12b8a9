package fsm

import "github.com/kgs-cluster/kgs/fsm/pb"

// usesPause reports whether a command has a field for paused links, or for the targets that came with them.
func usesPause(cmd *pb.Command) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_CreateLink:
		return op.CreateLink.GetLink().GetPaused()
	case *pb.Command_UpdateLink:
		return op.UpdateLink.Paused != nil
	case *pb.Command_PutDomain:
		return op.PutDomain.ExpiredUrl != nil || op.PutDomain.PausedUrl != nil
	}
	return false
}
