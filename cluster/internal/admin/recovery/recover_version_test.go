package recovery

import (
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A release stops at an entry of a newer command set. With any other command set, an older release would
// switch to this one's command set without the steps of the upgrade.
func TestARecoverysEntryHasTheVersionToWhichItSwitches(t *testing.T) {
	t.Parallel()
	s := open(t, stoppedMember(t, "n1", "n2"))
	check.NoError(t, s.Recover(fsm.Floors{}))

	var last raft.Log
	var entry pb.Entry
	check.NoError(t, s.dir.Logs.GetLog(s.last.Index, &last))
	check.NoError(t, proto.Unmarshal(last.Data, &entry))
	check.Equal(t, entry.Version, entry.Commands[0].GetRecoverCluster().GetVersion())
}
