package propose

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// CheckSupported returns failure.ErrUpgrade if cmd needs a newer command set than the cluster uses. A
// member that runs an older release could not apply such a command.
func CheckSupported(m *fsm.Machine, cmd *pb.Command) error {
	return CheckVersion(m, fsm.Needs(cmd))
}

// CheckVersion returns failure.ErrUpgrade unless the cluster uses the needed command set or a newer one.
func CheckVersion(m *fsm.Machine, needed uint32) error {
	if needed <= m.Version() {
		return nil
	}
	return fmt.Errorf("%w: it needs commands of version %d, and the cluster uses version %d "+
		"until every node is upgraded and reachable; see `kgs cluster status`",
		failure.ErrUpgrade, needed, m.Version())
}

// needsOwnEntry reports whether cmd must be alone in its call and in its log entry:
//
//   - The state machine refuses a restore or a RaiseVersion that shares its entry.
//   - Some commands forbid keys that may be in the leader's buffers: a restore, ExcludeKeys, BurnKeys, a
//     floor (see HasFloor), and the retirement of a key space. The leader must remove these keys from its
//     buffers first, and it does so only for a command that is alone in its call.
//   - SetClock would work in a shared entry. But it can rewrite a thousand rows, which fsm.Work does not
//     count toward the size of the entry.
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
