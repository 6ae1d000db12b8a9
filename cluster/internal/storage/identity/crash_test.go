package identity

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

const testDir = "/data"

func openIn(t *testing.T, files vfs.FS) *File {
	t.Helper()
	f, err := Open(files, testDir, "a")
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func powerLoss(files *vfs.MemFS) *vfs.MemFS { return files.CrashClone(vfs.CrashCloneCfg{}) }

// fencedDir returns a closed directory with data and everything that a history can have.
func fencedDir(t *testing.T) (*vfs.MemFS, *File) {
	files := vfs.NewCrashableMem()
	f := openIn(t, files)
	for _, name := range dataDirs {
		must(disk.MakeDir(files, filepath.Join(testDir, name)))
		must(disk.ReplaceFile(files, filepath.Join(testDir, name, "file"), []byte(name)))
	}
	must(errors.Join(f.Adopt("c"), f.Recover(Recovery{From: raftlog.Position{Index: 5, Term: 1}, Lost: map[string]string{"lost": "gone"}}), f.BeginIncarnation()))
	f.RecordPeer(witnessed, "at b")
	f.Fence(refuse(StaleCopy, "old"), member("c"))
	must(errors.Join(f.Sync(), f.Close()))
	return files, f
}

var witnessed = Hello{NodeID: "b", DiskID: "disk of b", Process: 1, Committed: 9, Incarnations: []uint64{1 << 32}}

// knowledge returns all that a file tells.
func knowledge(f *File) []any {
	return []any{f.Name(), f.Hello(), f.FenceReason(), f.Progress(Hello{
		NodeID:  "b",
		DiskID:  witnessed.DiskID,
		Process: 2,
	}), f.Addresses(), f.Lost()}
}

func TestHistorySurvivesAPowerLoss(t *testing.T) {
	files, before := fencedDir(t)
	f := openIn(t, powerLoss(files))
	if got, want := knowledge(f), knowledge(before); !reflect.DeepEqual(got, want) {
		t.Errorf("%v became %v", want, got)
	}
	if c := f.Hello(); f.FenceReason() == nil || !f.KnowsIncarnation(witnessed) || c.Lineage.Count != 1 || c.Incarnation() == 0 {
		t.Errorf("it knows only %v", knowledge(f))
	}
}

// Sync must not leave the work to a write that is still in progress.
func TestSyncWaitsForAnotherWrite(t *testing.T) {
	files := vfs.NewCrashableMem()
	var f *File
	var during func()
	f = openIn(t, errorfs.Wrap(files, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if do := during; do != nil {
			during = nil
			do()
		}
		return nil
	})))
	f.Fence(refuse(StaleCopy, "old"), member("b"))
	after := make(chan *vfs.MemFS, 1)
	during = func() {
		go func() {
			must(f.Sync())
			after <- powerLoss(files)
		}()
		time.Sleep(20 * time.Millisecond) // a chance to return too early
	}
	must(f.Sync())
	if openIn(t, <-after).FenceReason() == nil {
		t.Error("the node is no longer fenced")
	}
}

func TestNameComesBackFromTheHistory(t *testing.T) {
	path := filepath.Join(testDir, NameFile)
	for harm, do := range map[string]func(vfs.FS) error{
		"lost":    func(files vfs.FS) error { return files.Remove(path) },
		"damaged": func(files vfs.FS) error { return disk.ReplaceFile(files, path, []byte(`{"node":"a","di`)) },
	} {
		for _, replaced := range []bool{false, true} {
			t.Run(fmt.Sprint(harm, ", replaced ", replaced), func(t *testing.T) {
				files, before := fencedDir(t)
				if replaced {
					before = openIn(t, files)
					must(errors.Join(replace(before), before.Close()))
				}
				must(do(files))
				f := openIn(t, files)
				if got, want := knowledge(f), knowledge(before); !reflect.DeepEqual(got, want) {
					t.Errorf("%v became %v", want, got)
				}
				must(errors.Join(f.Sync(), f.Close()))
				if got, err := readJSON[Name](powerLoss(files), testDir, NameFile); got != before.Name() {
					t.Errorf("%s has %v, %v; want %v", NameFile, got, err, before.Name())
				}
			})
		}
	}
}

func TestDataWithoutANameGetsNoNewOne(t *testing.T) {
	files, _ := fencedDir(t)
	must(errors.Join(files.Remove(filepath.Join(testDir, NameFile)), files.Remove(filepath.Join(testDir, historyFile))))
	if _, err := Open(files, testDir, "a"); !errors.Is(err, ErrNameless) {
		t.Errorf("got %v, want ErrNameless", err)
	}
}

func TestNamesOfReleasedBuildsOpen(t *testing.T) {
	for content, want := range map[string]Name{
		`{"node": "a", "disk": "d"}`: {Node: "a", Disk: "d"},
		`{"node": "a", "disk": "d", "cluster": "c"}`: {
			Node:    "a",
			Disk:    "d",
			Cluster: "c",
		},
		`{"node": "a", "disk": "d", "cluster": "c", "began": 1798269999000000000}`: {
			Node:    "a",
			Disk:    "d",
			Cluster: "c",
		},
		`{"node": "a", "disk": "d", "replaces": "old"}`: {
			Node:     "a",
			Disk:     "d",
			Replaces: "old",
		},
	} {
		// An older release may also have replaced the directory, and left the history of the previous
		// directory.
		files, _ := fencedDir(t)
		must(disk.ReplaceFile(files, filepath.Join(testDir, NameFile), []byte(content)))
		bare := powerLoss(files)
		must(bare.Remove(filepath.Join(testDir, historyFile)))
		for _, files := range []*vfs.MemFS{files, bare} {
			if f := openIn(t, files); f.Name() != want || f.FenceReason() != nil || f.Hello().Incarnation() != 0 {
				t.Errorf("%s: got %v, want the name %v, no fence and incarnation 0",
					content, knowledge(f), want)
			}
		}
	}
}

func replace(f *File) error {
	next, err := f.Successor()
	if err == nil {
		_, err = f.Replace(next, time.Unix(0, 0))
	}
	return err
}

// Each file operation of a replacement fails in turn: alone, or with all later ones because the process has died.
// The power may fail, too.
func TestReplaceIsAllOrNothing(t *testing.T) {
	start, old := fencedDir(t)
	random := rand.New(rand.NewPCG(1, 2))
	for failing, reached := 0, true; reached; failing++ {
		for _, dies := range []bool{false, true} {
			files, armed, count := powerLoss(start), false, 0
			f := openIn(t, errorfs.Wrap(files, errorfs.InjectorFunc(func(errorfs.Op) error {
				if !armed {
					return nil
				}
				if count++; count-1 == failing || dies && count > failing {
					return errorfs.ErrInjected
				}
				return nil
			})))
			armed = true
			var told Name // to the cluster
			next, err := f.Successor()
			if err == nil {
				told = next
				_, err = f.Replace(next, time.Unix(0, 0))
			}
			reached = count > failing
			for _, kept := range []int{0, 50, 100} {
				after := files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: kept, RNG: random})
				if fault := checkReplaced(after, old, told, err == nil); fault != nil {
					t.Fatalf("operation %d fails (dies: %t, %d%% of unsynced data kept): %v", failing, dies, kept, fault)
				}
			}
		}
	}
}

// checkReplaced checks that a directory is the old or the new one, and that a second attempt completes the work.
func checkReplaced(files *vfs.MemFS, old *File, told Name, done bool) error {
	f, err := Open(files, testDir, "a")
	if err != nil {
		return err
	}
	if f.Name() == old.Name() && !done {
		if err := errors.Join(holdsAll(files, testDir, old), replace(f)); err != nil {
			return err
		}
	}
	name := f.Name()
	if name.Replaces != old.Name().Disk ||
		told.Disk != "" && name.Disk != told.Disk ||
		!reflect.DeepEqual(f.Hello(), Hello{NodeID: "a", DiskID: name.Disk}) ||
		f.FenceReason() != nil ||
		f.KnowsIncarnation(witnessed) ||
		!reflect.DeepEqual(f.Addresses(), old.Addresses()) ||
		hasData(files, testDir) {
		return fmt.Errorf("the successor %v has become %v; data: %t", told, knowledge(f), hasData(files, testDir))
	}
	return holdsAll(powerLoss(files), filepath.Join(testDir, name.Aside), old)
}

// holdsAll checks that dir has the data and the identity of the old directory.
func holdsAll(files vfs.FS, dir string, old *File) error {
	for _, name := range dataDirs {
		if content, err := disk.ReadFile(files, filepath.Join(dir, name, "file")); string(content) != name {
			return fmt.Errorf("%s in %s is lost: %v", name, dir, err)
		}
	}
	h, named, err := read(files, dir)
	if got := knowledge(&File{history: h}); named.Name != old.Name() || !reflect.DeepEqual(got, knowledge(old)) {
		return fmt.Errorf("%s has the identity %v, %v: %v", dir, named, got, err)
	}
	return nil
}
