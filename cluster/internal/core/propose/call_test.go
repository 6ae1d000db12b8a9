package propose

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A restore fills a log entry, and an RPC, by itself: a batcher keeps its bounds.
func TestARestoreGoesAlone(t *testing.T) {
	restore := &pb.Command{Op: &pb.Command_RestoreBackup{RestoreBackup: &pb.RestoreBackup{}}}
	count, _ := NewCall(t.Context(), []*pb.Command{restore}, 0).Size()
	if count < MaxEntryCommands {
		t.Errorf("it counts as %d commands", count)
	}
}
