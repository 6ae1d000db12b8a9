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

// The entry with the wrong hash is the last one, so the node does not even know that it is committed.
func TestARecoveryGetsPastAWrongHash(t *testing.T) {
	t.Parallel()
	generate := &pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Count: 10}}}
	restore := &pb.Command{Op: &pb.Command_RestoreBackup{RestoreBackup: &pb.RestoreBackup{}}}
	for name, c := range map[string]struct {
		members []string
		applied bool // the state on disk has the entries before the wrong one
		command *pb.Command
	}{
		"a follower":                     {[]string{"n1", "n2"}, true, generate},
		"a follower with an empty state": {[]string{"n1", "n2"}, false, generate},
		"the only member":                {[]string{"n1"}, true, generate},
		"the entry of a restore":         {[]string{"n1", "n2"}, true, restore},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := stoppedMember(t, c.members...)
			s := open(t, cfg)
			if c.applied {
				applyLog(t, s)
			}
			data, err := proto.Marshal(&pb.Entry{
				Version:    1,
				Node:       "leader",
				CheckIndex: lastIndex,
				CheckChain: 1,
				Commands:   []*pb.Command{c.command},
			})
			check.NoError(t, err)
			check.NoError(t, s.dir.Logs.StoreLog(&raft.Log{Index: lastIndex + 1, Term: lastTerm, Type: raft.LogCommand, Data: data}))
			check.NoError(t, s.dir.Stable.SetUint64(raftlog.OutvotedKey, lastTerm)) // most voters have stopped before it
			check.NoError(t, s.Close())

			s = open(t, cfg)
			check.Equal(t, s.Survivor().Outvoted, false)
			if damage := s.Survivor().Damage; damage == nil || damage.DivergedFrom != "leader" || damage.Lossy {
				t.Fatalf("damage: got %+v, want a divergence from leader, and no loss", damage)
			}
			check.Equal(t, s.Survivor().LastIndex, lastIndex+1)
			check.Equal(t, len(s.FloorCosts(fsm.Floors{})), 1)
			check.NoError(t, s.Recover(fsm.Floors{}), s.Close())

			s = open(t, cfg)
			check.Equal(t, s.Survivor().Damage, nil)
			applyLog(t, s)
			check.Equal(t, s.dir.Machine.Applied(), lastIndex+3)
		})
	}
}

func TestANodeIsOutvotedUntilItHasAnEntryOfALaterTerm(t *testing.T) {
	t.Parallel()
	s := open(t, stoppedMember(t, "n1", "n2", "n3"))
	check.Equal(t, s.Survivor().Outvoted, false)

	for term, want := range map[uint64]bool{lastTerm - 1: false, lastTerm: true, lastTerm + 1: true} {
		check.NoError(t, s.dir.Stable.SetUint64(raftlog.OutvotedKey, term))
		if got := s.Survivor().Outvoted; got != want {
			t.Errorf("after reports in term %d: got %t, want %t", term, got, want)
		}
	}
}
