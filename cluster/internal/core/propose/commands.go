package propose

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// CheckSupported returns failure.ErrUpgrade if cmd needs a newer version of the command set than
// the cluster uses. A member that runs an older release could not apply such a command.
func CheckSupported(m *fsm.Machine, cmd *pb.Command) error {
	return CheckVersion(m, fsm.Needs(cmd))
}

// CheckVersion returns failure.ErrUpgrade unless the cluster uses at least this version of the
// command set.
func CheckVersion(m *fsm.Machine, needed uint32) error {
	if needed <= m.Version() {
		return nil
	}
	return fmt.Errorf("%w: it needs commands of version %d, and the cluster uses version %d "+
		"until every node is upgraded and reachable; see `kgs cluster status`",
		failure.ErrUpgrade, needed, m.Version())
}

// needsOwnEntry reports whether the command must not share a call or a log entry with others. The
// state machine refuses a restore or a RaiseVersion that shares its entry. Before a floor, a
// retirement, a loser's report or an exclusion, the leader must take the affected keys out of its
// buffers, and it only does so for a command that is alone in its call.
func needsOwnEntry(cmd *pb.Command) bool {
	return IsRestore(cmd) ||
		HasFloor(cmd) ||
		Retires(cmd) ||
		cmd.GetBurnKeys() != nil ||
		cmd.GetRaiseVersion() != nil ||
		cmd.GetSetClock() != nil ||
		cmd.GetExcludeKeys() != nil
}

// Size returns the encoded size of the commands.
func Size(commands []*pb.Command) (bytes int) {
	for _, cmd := range commands {
		bytes += proto.Size(cmd)
	}
	return bytes
}

// IsRestore reports whether cmd restores a backup.
func IsRestore(cmd *pb.Command) bool { return cmd.GetRestoreBackup() != nil }

// HasFloor reports whether cmd sets the floor of a key space: a position below which no key is
// issued from then on.
func HasFloor(cmd *pb.Command) bool {
	return cmd.GetUpdateKeyspace().GetFloor() != 0 || cmd.GetCreateKeyspace().GetFloor() != 0
}

// Retires reports whether cmd retires a key space.
func Retires(cmd *pb.Command) bool { return cmd.GetUpdateKeyspace().GetRetired() }
