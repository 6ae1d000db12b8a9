package recovery

import (
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// After a split brain, each side counts its writes since the recovery, without empty entries. An empty entry that the
// recovery missed would hide one write of each side.
func TestARecoveryCountsEachEmptyEntryOnce(t *testing.T) {
	t.Parallel()
	const empty = 3
	upgrade := &pb.Entry{Version: fsm.Version, Commands: []*pb.Command{{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: fsm.Version}}}}}
	keepAlive := &pb.Entry{Version: fsm.Version, Commands: []*pb.Command{{Op: &pb.Command_KeepAlive{KeepAlive: &pb.KeepAlive{}}}}}

	for committed := range uint64(empty + 1) {
		cfg := stoppedMember(t, "n1", "n2")
		s := open(t, cfg)
		for i, entry := range []*pb.Entry{upgrade, keepAlive, keepAlive, keepAlive} {
			stored := &raft.Log{Index: lastIndex + 1 + uint64(i), Term: lastTerm, Type: raft.LogCommand, Data: check.Must(proto.Marshal(entry))}
			check.NoError(t, s.dir.Logs.StoreLog(stored))
		}
		check.NoError(t, s.dir.Stable.SetUint64(raftlog.CommittedKey, lastIndex+1+committed), s.Close())

		s = open(t, cfg)
		check.NoError(t, s.Recover(fsm.Floors{}))
		check.Equal(t, check.Must(s.dir.Machine.State()).EmptyEntries, committed)
		check.Equal(t, s.dir.ID.Hello().Lineage.Empty, empty)
	}
}
