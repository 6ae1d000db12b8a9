package identity

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAPlannedRecoveryCountsIfTheLogHasIt(t *testing.T) {
	planned := Recovery{From: raftlog.Position{Index: 5, Term: 2}, Term: 1000, Lost: map[string]string{"b": "b:1"}}
	recovered := raftlog.Position{Index: 7, Term: planned.Term}

	for logEnd, recoveries := range map[raftlog.Position]uint64{planned.From: 0, recovered: 1} {
		files := vfs.NewCrashableMem()
		check.NoError(t, openIn(t, files).PlanRecovery(planned))

		// The second call must find no plan, however far the log has come.
		f := openIn(t, powerLoss(files))
		check.NoError(t, f.SettleRecovery(logEnd), f.SettleRecovery(recovered))
		check.Equal(t, f.Hello().Lineage.Count, recoveries)
		check.Equal(t, uint64(len(f.Lost())), recoveries)
	}
}

func TestARecoveryOutlivesTheHistory(t *testing.T) {
	files, before := fencedDir(t)
	check.NoError(t, files.Remove(filepath.Join(testDir, historyFile)))

	f := openIn(t, files)
	check.Equal(t, f.Hello().Lineage, before.Hello().Lineage)
	check.DeepEqual(t, f.Lost(), before.Lost())
}
