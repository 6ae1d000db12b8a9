package rollbacks

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestOnlyPlannedTransfersDoNotJump(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		h := start(t, emptyDisks(3), 9, true)
		cursor := func() uint64 {
			h.take("", 1, false)
			return h.row(fsm.DefaultKeyspace).Cursor
		}
		if n := cursor(); n != 0 {
			t.Errorf("a new cluster has skipped %d keys, want 0", n)
		}
		for range 2 {
			before := cursor()
			h.crashLeader()
			after := cursor()
			if after == before {
				t.Errorf("a crash has left the cursor at %d", after)
			}
			time.Sleep(time.Second) // for the node to catch up
			for range 2 {
				check.NoError(h.T, h.leader().Transfer(h.patient(), ""))
				if n := cursor(); n != after {
					t.Errorf("a transfer has jumped from %d to %d", after, n)
				}
			}
		}
	})
}

// The survivor of a recovery, or a new cluster with a backup, knows nothing of later elections.
func TestLostElections(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		lost := start(t, emptyDisks(3), 9, true)
		lost.take("", 1, false)
		var file bytes.Buffer
		check.NoError(lost.T, lost.leader().Backup(lost.patient(), &file))
		synctest.Wait()
		old := lost.disks.snapshot()
		lost.end()
		// The lost cluster may have come this far; fsm has tests with hundreds of elections.
		const reached = 1e9/20 + 10_000_000

		survivor := lost.Config("n1")
		survivor.Disk = old["n1"]
		stopped, err := cluster.OpenStopped(survivor)
		check.NoError(lost.T, err)
		check.NoError(lost.T, stopped.Recover(cluster.Floors{}), stopped.Close())
		h := start(t, disks{"n1": old["n1"]}, 9, true)
		if used := h.row(fsm.DefaultKeyspace).Used; used < reached {
			t.Errorf("the recovery has burned %d keys, want at least %v", used, reached)
		}

		for _, direct := range []bool{false, true} {
			h = start(t, emptyDisks(1), 9, true)
			h.take("", 1, direct)
			h.crashLeader()
			_, err := h.leader().RestoreBackup(h.patient(), bytes.NewReader(file.Bytes()), cluster.RestoreRequest{Floors: cluster.Floors{Auto: true}})
			if !errors.Is(err, fsm.ErrRestoreRefused) {
				t.Errorf("a cluster that has issued a key adopts a backup: got %v, want ErrRestoreRefused",
					err)
			}
		}

		h = start(t, emptyDisks(3), 9, true)
		time.Sleep(time.Second) // for the first lease
		h.crashLeader()         // a new cluster remains fit for a restore
		done, err := h.leader().RestoreBackup(h.patient(), &file, cluster.RestoreRequest{Floors: cluster.Floors{Auto: true}})
		check.NoError(h.T, err)
		if margin := done.Restored.Keyspaces[0].Margin; margin != 1e9/20+1e9/10 {
			t.Errorf("the restore has a margin of %d keys, want %v", margin, 1e9/20+1e9/10)
		}
		harness.MustResume(t, h.leader(), fsm.DefaultKeyspace)
		h.take("", 1, false)
		if h.row(fsm.DefaultKeyspace).Skipped == 0 {
			t.Error("a second cluster with this backup would issue the same keys")
		}
	})
}

// The leader's buffer has keys below the new floor.
func TestFloorHoldsAtOnce(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		h := start(t, emptyDisks(3), 9, true)
		follower := h.Node(h.Followers(h.WaitLeader())[0])
		again := proto.CloneOf(vouchers)
		again.Floor = 20_000_000
		_, err := follower.CreateKeyspace(h.patient(), vouchers, nil)
		check.NoError(h.T, err)
		for space, raise := range map[string]func() (cluster.CreatedKeyspace, error){
			vouchers.Keyspace.Name: func() (cluster.CreatedKeyspace, error) {
				return follower.CreateKeyspace(h.patient(), again, nil)
			},
			fsm.DefaultKeyspace: func() (cluster.CreatedKeyspace, error) {
				return follower.UpdateKeyspace(h.patient(), &pb.UpdateKeyspace{Floor: again.Floor}, nil)
			},
		} {
			h.take(space, 1, false)
			_, err := raise()
			check.NoError(h.T, err)
			perm, _, err := follower.Machine().Space(space)
			check.NoError(h.T, err)
			if pos, _ := perm.Position(h.take(space, 1, false)[0]); pos < again.Floor {
				t.Errorf("%s issues position %d, want at least %d", space, pos, again.Floor)
			}
		}
	})
}
