package identity

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func mustOpen(t *testing.T, dir, node string) *File {
	t.Helper()
	id, err := Open(vfs.Default, dir, node)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestIdentityStaysWithTheDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "made", "here")
	first := mustOpen(t, dir, "n1")
	if err := first.Adopt("c1"); err != nil {
		t.Fatal(err)
	}
	want := first.Name()
	if want.Node != "n1" || want.Cluster != "c1" || want.Disk == "" {
		t.Errorf(`got %+v; want Node = "n1", Cluster = "c1" and Disk set`, want)
	}
	first.Close()
	again := mustOpen(t, dir, "n1")
	defer again.Close()
	if got := again.Name(); got != want {
		t.Errorf("%+v became %+v", want, got)
	}
	other := mustOpen(t, t.TempDir(), "n1")
	defer other.Close()
	if other.Name().Disk == want.Disk {
		t.Error("two directories have one identity")
	}
}

func TestIdentityIsForOneProcess(t *testing.T) {
	dir := t.TempDir()
	first := mustOpen(t, dir, "n1")
	if _, err := Open(vfs.Default, dir, "n1"); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf(`opened twice: got %v, want an error with "in use"`, err)
	}
	first.Close()
	mustOpen(t, dir, "n1").Close()
}

func TestIdentityDoesNotChangeHands(t *testing.T) {
	dir := t.TempDir()
	mustOpen(t, dir, "n1").Close()
	_, err := Open(vfs.Default, dir, "n2")
	check.Error(t, err, `"n1"`, `"n2"`)
	mustOpen(t, dir, "n1").Close() // the failed attempt has released the lock
}

func TestIdentityBelongsToOneCluster(t *testing.T) {
	id := mustOpen(t, t.TempDir(), "n1")
	defer id.Close()
	for _, step := range []struct {
		cluster string
		want    error
	}{{"c1", nil}, {"c1", nil}, {"c2", ErrOtherCluster}} {
		if err := id.Adopt(step.cluster); !errors.Is(err, step.want) {
			t.Errorf("adopt %s: got %v, want %v", step.cluster, err, step.want)
		}
	}
	if id.Name().Cluster != "c1" {
		t.Errorf(`got %+v, want Cluster = "c1"`, id.Name())
	}
}

// If the cluster id could not be saved, it is not set either, so that the next call saves it.
func TestIdentityAdoptsOnlyWhatIsSaved(t *testing.T) {
	full := errors.New("no space left on device")
	room := true
	files := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if !room && op.Kind == errorfs.OpCreate {
			return full
		}
		return nil
	}))
	open := func() *File {
		t.Helper()
		id, err := Open(files, "data", "n1")
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	id := open()
	room = false
	for range 2 {
		if err := id.Adopt("c1"); !errors.Is(err, full) {
			t.Errorf("adopt on a full disk: got %v, want %v", err, full)
		}
	}
	if got := id.Name().Cluster; got != "" {
		t.Errorf(`it says that it belongs to %q, want ""`, got)
	}
	room = true
	if err := id.Adopt("c1"); err != nil {
		t.Error(err)
	}
	id.Close()
	id = open()
	defer id.Close()
	if err := id.Adopt("c2"); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("after a restart another cluster is adopted: got %v, want ErrOtherCluster", err)
	}
}

func TestIdentityDamagedOrHalfWritten(t *testing.T) {
	for _, content := range []string{"", "{", "null", "{}", `{"node":"n1"}`, "\x00\x00"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, NameFile), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if id, err := Open(vfs.Default, dir, "n1"); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Errorf(`%q: %v, %v; want an error with "damaged"`, content, id, err)
		}
	}
	dir := t.TempDir() // a crash before the rename
	if err := os.WriteFile(filepath.Join(dir, NameFile+".tmp"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	mustOpen(t, dir, "n1").Close()
}

// After a power loss right after the first start, the node has the same identity.
func TestIdentitySurvivesAPowerLoss(t *testing.T) {
	disk := vfs.NewCrashableMem()
	id, err := Open(disk, "/var/lib/kgs/n1", "n1")
	if err != nil {
		t.Fatal(err)
	}
	after := disk.CrashClone(vfs.CrashCloneCfg{})
	again, err := Open(after, "/var/lib/kgs/n1", "n1")
	if err != nil || again.Name() != id.Name() {
		t.Errorf("%+v became %+v, %v", id.Name(), again.Name(), err)
	}
}

// Releases up to 0.11.0 wrote no checksum, and the name never changes afterwards.
func TestANameWithoutAChecksumGetsOne(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, NameFile)
	check.NoError(t, os.WriteFile(path, []byte(`{"node": "n1", "disk": "d1", "cluster": "c1"}`), 0o600))

	id := mustOpen(t, dir, "n1")
	check.NoError(t, id.Sync(), id.Close())

	flipped := strings.Replace(string(check.Must(os.ReadFile(path))), "n1", "n3", 1)
	check.NoError(t, os.WriteFile(path, []byte(flipped), 0o600))
	check.Equal(t, check.Must(Read(vfs.Default, dir)), Name{Node: "n1", Disk: "d1", Cluster: "c1"})
}
