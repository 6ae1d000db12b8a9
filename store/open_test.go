package store

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// refused fails unless Open returns want, and, for a damaged state, advice for the operator.
func refused(t *testing.T, fs vfs.FS, want error) {
	t.Helper()
	db, err := Open(smallOptions(fs))
	if err == nil {
		db.Close()
		t.Fatalf("opened, want %v", want)
	}
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
	if want == ErrCorrupt && !strings.Contains(err.Error(), adviceCorrupt) {
		t.Errorf("no advice in %q, want an error with %q", err, adviceCorrupt)
	}
}

// closedStore returns the files of a closed store with two flushed generations of rows.
func closedStore(t *testing.T) *vfs.MemFS {
	t.Helper()
	fs := vfs.NewMem()
	db := openFS(t, fs)
	fill(t, db, 1, 40)
	check.NoError(t, db.Close())
	return fs
}

func write(t *testing.T, fs vfs.FS, path, content string) {
	t.Helper()
	check.NoError(t, writeSynced(fs, path, []byte(content)))
}

func TestOpenDamaged(t *testing.T) {
	const state = "data/state-000001"
	sstables := func(fs vfs.FS) (paths []string) {
		for _, name := range check.Must(fs.List(state)) {
			if strings.HasSuffix(name, ".sst") {
				paths = append(paths, state+"/"+name)
			}
		}
		return paths
	}
	for name, damage := range map[string]func(fs vfs.FS) error{
		"pointer to nowhere": func(fs vfs.FS) error { return fs.RemoveAll(state) },
		"pointer says otherwise": func(fs vfs.FS) error {
			write(t, fs, "data/"+pointerName, "state-000009\n")
			return nil
		},
		"pointer is garbage": func(fs vfs.FS) error {
			write(t, fs, "data/"+pointerName, "../../etc\n")
			return nil
		},
		"pointer is empty": func(fs vfs.FS) error {
			write(t, fs, "data/"+pointerName, "")
			return nil
		},
		"pointer is cut": func(fs vfs.FS) error {
			write(t, fs, "data/"+pointerName, "state-000001")
			return nil
		},
		"state emptied": func(fs vfs.FS) error {
			return errors.Join(fs.RemoveAll(state), fs.MkdirAll(state, 0o755))
		},
		"table missing": func(fs vfs.FS) error { return fs.Remove(sstables(fs)[0]) },
		"table is cut": func(fs vfs.FS) error {
			write(t, fs, sstables(fs)[0], "half")
			return nil
		},
		"no pointer, later state": func(fs vfs.FS) error {
			return errors.Join(fs.Remove("data/"+pointerName), fs.Rename(state, "data/state-000002"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			fs := closedStore(t)
			check.NoError(t, damage(fs))
			before := files(t, fs)
			refused(t, fs, ErrCorrupt)
			if after := files(t, fs); !slices.Equal(after, before) {
				t.Errorf("%q before, %q after the refused Open", before, after)
			}
		})
	}
}

// Without a pointer, Open uses the first state as it is: it may be the only data there is.
func TestOpenAdoptsTheFirstState(t *testing.T) {
	fs := closedStore(t)
	check.NoError(t, fs.Remove("data/"+pointerName))
	db := openFS(t, fs)
	if db.Applied().Index != 40 {
		t.Errorf("at %+v, want Index = 40", db.Applied())
	}
	check.NoError(t, db.Close())
}

func TestOpenRemovesLeftovers(t *testing.T) {
	fs := closedStore(t)
	check.NoError(t, fs.MkdirAll("data/state-000002/load", 0o755))
	write(t, fs, "data/state-000002/load/000001.sst", "half a table")
	write(t, fs, "data/"+pointerTemp, "state-0")
	write(t, fs, "data/somebody-elses", "")
	db := openFS(t, fs)
	if got, want := files(t, fs), []string{pointerName, "somebody-elses", stateName(1)}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	check.NoError(t, db.Close())
}

func TestOpenUnknownLayout(t *testing.T) {
	fs := vfs.NewMem()
	db := openFS(t, fs)
	b := db.NewBatch()
	row := Applied{Index: 1}.encode()
	row[0] = layoutVersion + 1
	check.NoError(t, asBatch(b.pb).Set(appliedKey, row, nil))
	check.NoError(t, asDB(db.current.Load().pdb).Apply(asBatch(b.pb), pebble.NoSync))
	b.Close()
	check.NoError(t, db.Close())
	refused(t, fs, ErrVersion)
}

func TestOpenUnwritable(t *testing.T) {
	under := filepath.Join(t.TempDir(), "a file")
	check.NoError(t, os.WriteFile(under, nil, 0o600))
	if _, err := Open(Options{Dir: filepath.Join(under, "data")}); !errors.Is(err, ErrUnwritable) {
		t.Errorf("under a file: got %v, want ErrUnwritable", err)
	}
	// Read-only mounts and foreign owners fail at the lock file. Root ignores file permissions, so inject
	// the error.
	for _, errno := range []error{syscall.EACCES, syscall.EROFS} {
		denied := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpLock {
				return &fs.PathError{Op: "open", Path: op.Path, Err: errno}
			}
			return nil
		}))
		refused(t, denied, ErrUnwritable)
	}
	if _, err := Open(Options{}); !errors.Is(err, ErrMisuse) {
		t.Errorf("no directory: got %v, want ErrMisuse", err)
	}
}

const lockerEnv = "KGS_STORE_TEST_LOCKER"

func TestOpenLocked(t *testing.T) {
	mem := vfs.NewMem()
	db := openFS(t, mem)
	refused(t, mem, ErrLocked)
	fill(t, db, 1, 1)
	check.NoError(t, db.Close())
	check.NoError(t, openFS(t, mem).Close())

	dir := t.TempDir()
	other := exec.Command(os.Args[0])
	other.Env = append(os.Environ(), lockerEnv+"="+dir)
	in, out := check.Must(other.StdinPipe()), check.Must(other.StdoutPipe())
	check.NoError(t, other.Start())
	if line := string(check.Must(io.ReadAll(io.LimitReader(out, 5)))); line != "open\n" {
		t.Fatalf("the other process printed %q, want %q", line, "open\n")
	}
	if _, err := Open(Options{Dir: dir}); !errors.Is(err, ErrLocked) {
		t.Errorf("open in another process: got %v, want ErrLocked", err)
	}
	check.NoError(t, in.Close())
	check.NoError(t, other.Wait())
	check.NoError(t, check.Must(Open(Options{Dir: dir})).Close())
}

// TestMain also runs the other process of TestOpenLocked.
func TestMain(m *testing.M) {
	if dir := os.Getenv(lockerEnv); dir != "" {
		holdStore(dir)
		return
	}
	os.Exit(m.Run())
}

// holdStore keeps the store open until stdin ends.
func holdStore(dir string) {
	db := check.Must(Open(Options{Dir: dir}))
	os.Stdout.WriteString("open\n")
	_, _ = io.Copy(io.Discard, os.Stdin)
	if err := db.Close(); err != nil {
		panic(err)
	}
}

func TestClosed(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	fill(t, db, 1, 2)
	check.NoError(t, db.Close())
	check.NoError(t, db.Close())
	_, _, getErr := db.Get(Links, nil)
	_, useErr := db.Use(Links, nil, nil)
	_, viewErr := db.View()
	_, restoreErr := db.Restore(nil)
	b := db.NewBatch()
	for name, err := range map[string]error{
		"Get": getErr, "Use": useErr, "View": viewErr, "Restore": restoreErr, "Batch": b.Commit(),
		"Flush": db.Flush(), "Scan": db.Scan(Links, nil, nil, nil),
	} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("%s: got %v, want ErrClosed", name, err)
		}
	}
	b.Close()
	if db.Applied() != (Applied{}) {
		t.Error("applied after Close")
	}
}

// Close makes all commits durable, so that raft has nothing to replay after a clean stop.
func TestCloseFlushes(t *testing.T) {
	mem := vfs.NewCrashableMem()
	db := openFS(t, mem)
	fill(t, db, 1, 10)
	check.NoError(t, db.Close())
	db = openFS(t, crash(mem, 0, 0))
	if db.Applied().Index != 10 {
		t.Errorf("at %+v, want Index = 10", db.Applied())
	}
	check.NoError(t, db.Close())
}

func TestTableNames(t *testing.T) {
	seen := map[string]bool{}
	for table := internal; table <= lastTable; table++ {
		if s := table.String(); s == "" || strings.Contains(s, "table(") || seen[s] {
			t.Errorf("table %d has the name %q", table, s)
		}
		seen[table.String()] = true
	}
	check.Equal(t, UnusedKeys.String(), "unused_keys")
	check.Equal(t, UsedKeys.String(), "used_keys")
}

func TestTablesKeepTheirNumbers(t *testing.T) {
	numbers := map[Table]byte{
		Keyspaces:         1,
		UnusedKeys:        2,
		UsedKeys:          3,
		Links:             4,
		LinkTags:          5,
		Nodes:             6,
		Sessions:          7,
		Requests:          8,
		Idempotency:       9,
		IdempotencyExpiry: 10,
		Quarantine:        11,
		Meta:              12,
		Staging:           13,
		Tokens:            14,
		LinkURLs:          15,
		LinkExpiry:        16,
		LinkVisits:        17,
		Owners:            18,
		LinkLists:         19,
		Domains:           20,
		VisitSums:         21,
		Webhooks:          22,
		SkippedKeys:       23,
		VisitJournal:      24,
		Certificates:      25,
		Codes:             26,
		VisitArchive:      27,
		HeldKeys:          28,
		ExcludedKeys:      29,
		ForeignKeys:       30,
		EndedTokens:       31,
	}
	for table, want := range numbers {
		if got := byte(table); got != want {
			t.Errorf("the table %s has the number %d, but existing data has it under %d", table, got, want)
		}
	}
	check.Equal(t, (lastTable + 1).String(), "table(32)")
}
