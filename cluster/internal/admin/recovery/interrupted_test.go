package recovery

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// hookedLog calls stored after each write of entries.
type hookedLog struct {
	raftlog.Log
	stored func() error
}

func (l hookedLog) StoreLogs(entries []*raft.Log) error {
	return errors.Join(l.Log.StoreLogs(entries), l.stored())
}

// A crash interrupts a recovery halfway. kgs stores the recovery's plan first, and the next start completes it.
func TestOpenCompletesARecoveryThatHasWrittenOnlyItsEntries(t *testing.T) {
	t.Parallel()
	cfg := stoppedMember(t, "n1", "n2")

	// A folder in place of its temporary file makes every write of the history fail.
	obstacle := filepath.Join(cfg.Path, "history.json.tmp")
	failing := cfg
	failing.OpenLog = func(dir string) (raftlog.Log, error) {
		log, err := raftlog.OpenFile(dir)
		return hookedLog{log, func() error { return os.MkdirAll(filepath.Join(obstacle, "file"), 0o700) }}, err
	}

	s := open(t, failing)
	check.Error(t, s.Recover(fsm.Floors{}), "data directory")
	check.NoError(t, s.Close(), os.RemoveAll(obstacle))

	s = open(t, cfg)
	check.Equal(t, s.dir.ID.Hello().Lineage.From, raftlog.Position{Index: lastIndex, Term: lastTerm})
	check.DeepEqual(t, s.Survivor().Lost, []string{"n2"})
}
