package recovery

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/repair"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// applyLog applies the whole log to the state, and takes a snapshot.
func applyLog(t *testing.T, s *Stopped) {
	t.Helper()
	check.NoError(t, s.dir.Stable.SetUint64(raftlog.CommittedKey, s.last.Index))
	check.NoError(t, s.dir.Replay())
	check.NoError(t, s.dir.Snapshots.Record(s.last, s.members))
}

// spoil changes the first byte of the last file that matches a pattern. It returns the file's path in the
// directory, and its new content.
func spoil(t *testing.T, cfg datadir.Config, pattern string) (string, []byte) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(cfg.Path, pattern))
	path := paths[len(paths)-1]
	data, err := os.ReadFile(path)
	check.NoError(t, err)
	data[0] ^= 0x80
	check.NoError(t, os.WriteFile(path, data, 0o600))
	return path[len(cfg.Path):], data
}

func TestACompleteLogReplacesADamagedState(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		pattern string
		members []string
	}{
		"a table":      {"state/*/*.sst", []string{"n1"}},
		"the manifest": {"state/*/MANIFEST-*", []string{"n1"}},
		"a survivor":   {"state/*/*.sst", []string{"n1", "n2"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := stoppedMember(t, c.members...)
			s := open(t, cfg)
			applyLog(t, s)
			check.NoError(t, s.Close())
			file, spoiled := spoil(t, cfg, c.pattern)
			wantFileIn := func(dir string) {
				t.Helper()
				if got, err := os.ReadFile(dir + file); !bytes.Equal(got, spoiled) {
					t.Fatalf("%s lacks the damaged file: %v", dir, err)
				}
			}

			check.NoError(t, open(t, cfg).Close())
			wantFileIn(cfg.Path)
			s = open(t, cfg)
			if damage := s.Survivor().Damage; damage == nil || damage.Lossy {
				t.Fatalf("damage: got %+v, want Lossy = false", damage)
			}
			check.NoError(t, s.Recover(fsm.Floors{}))
			wantFileIn(s.Survivor().Damage.Aside)
			check.NoError(t, s.Close())

			s = open(t, cfg)
			applyLog(t, s)
			if found := s.Survivor(); found.Damage != nil ||
				len(found.Members) != 1 ||
				s.dir.Machine.ClusterID() != "c" {
				t.Errorf("after the repair: %+v", found)
			}
		})
	}
}

func TestALostLogReplacesNoState(t *testing.T) {
	t.Parallel()
	cfg := stoppedMember(t, "n1")
	s := open(t, cfg)
	applyLog(t, s)
	check.NoError(t, s.Close(), os.RemoveAll(filepath.Join(cfg.Path, "raft")))
	spoil(t, cfg, "state/*/*.sst")
	if _, err := Open(cfg, Settings{Now: time.Now}); !errors.Is(err, repair.ErrStateLost) {
		t.Errorf("got %v, want ErrStateLost", err)
	}
}
