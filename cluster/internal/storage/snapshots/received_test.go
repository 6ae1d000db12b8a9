package snapshots

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The sink uses the file of the arrived snapshot without copying it.
func TestSnapshotThatArrivedIsInstalled(t *testing.T) {
	a, b := openReplica(t, t.TempDir()), openReplica(t, t.TempDir())
	a.apply(20)
	a.snapshot(20)
	data := a.stream()
	arrived, err := b.snaps.Receive(t.Context(), raftlog.Position{Index: 20, Term: 1}, strings.NewReader(string(data)), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	arrived.Offer()
	sink := b.create(20)
	n, err := io.Copy(sink, struct{ io.Reader }{strings.NewReader("")}) // raft's reader has no other methods
	if err = errors.Join(err, sink.Close(), arrived.Remove()); err != nil || n != int64(len(data)) {
		t.Fatalf("got %d, %v; want %d and no error", n, err, int64(len(data)))
	}
	b.restore(sink.ID())
	sameState(t, a, b)
}

// A follower may take several snapshots of its own before its log reaches the state that it has received.
func TestReceivedUpToOutlivesItsNote(t *testing.T) {
	leader, follower := openReplica(t, t.TempDir()), openReplica(t, t.TempDir())
	leader.apply(20)
	leader.snapshot(20)
	leader.apply(30)
	follower.restore(follower.receive(20, leader.stream()))
	for index := uint64(21); index < 25; index++ {
		follower.snapshot(index)
		if got, err := follower.snaps.ReceivedUpTo(); got != 30 || err != nil {
			t.Errorf("after a snapshot at %d: got %d, %v; want 30 and no error", index, got, err)
		}
	}
}

func (r *replica) dropRestored() {
	r.t.Helper()
	if err := r.snaps.DropRestored(); err != nil {
		r.t.Fatal(err)
	}
}

// Two leaders may send snapshots with the same index, and the second one may have applied less.
func TestOnlyARestoredStreamIsDropped(t *testing.T) {
	leader, follower := openReplica(t, t.TempDir()), openReplica(t, t.TempDir())
	leader.apply(20)
	leader.snapshot(20)
	behind := leader.stream()
	at20 := openReplica(t, t.TempDir())
	at20.apply(20)
	leader.apply(30)
	id := follower.receive(20, leader.stream())
	follower.dropRestored()
	if follower.files()[id+".data"] == 0 {
		t.Fatal("the stream is gone before it was restored")
	}
	follower.restore(id)
	for range 4 { // the names are random
		follower.dropRestored()
		id = follower.receive(20, behind)
		follower.restore(id)
		follower.dropRestored()
		if follower.files()[id+".data"] != 0 {
			t.Fatal("the restored stream is still there")
		}
		third := openReplica(t, t.TempDir())
		third.restore(third.receive(20, follower.stream()))
		sameState(t, third, at20)
	}
	follower = follower.reopen()
	if err := follower.snaps.Recover(follower.machine); err != nil || follower.machine.Applied() != 20 {
		t.Errorf("at index %d after a restart: %v; want 20 and no error",
			follower.machine.Applied(), err)
	}
}

// Raft may also fail after the restore. Then only the metadata explains why the state is ahead of the log.
func TestAWithdrawnSnapshotStaysOnlyIfItWasRestored(t *testing.T) {
	leader := openReplica(t, t.TempDir())
	leader.apply(50)
	leader.snapshot(50)
	data := leader.stream()
	for restored, want := range map[bool]uint64{false: 10, true: 50} {
		r := openReplica(t, t.TempDir())
		r.apply(10)
		r.snapshot(10)
		arrived, err := r.snaps.Receive(t.Context(), raftlog.Position{Index: 50, Term: 1}, bytes.NewReader(data), int64(len(data)))
		if err != nil {
			t.Fatal(err)
		}
		done, k := arrived.Offer(), r.create(50)
		_, err = k.(io.ReaderFrom).ReadFrom(nil)
		if err := errors.Join(err, k.Close()); err != nil {
			t.Fatal(err)
		}
		done()
		if restored {
			r.restore(k.ID())
		}
		if err := arrived.Withdraw(); err != nil || r.list()[0].Index != want || !restored && len(r.files()) != 1 {
			t.Errorf("restored: %v; files %v, %v", restored, r.files(), err)
		}
	}
}

// A power loss keeps any subset of the names and data that were not synced. Metadata without its whole stream
// would stop every start.
func TestAPowerLossNeverLeavesANoteWithoutItsStream(t *testing.T) {
	leader, follower := openReplica(t, t.TempDir()), openReplica(t, t.TempDir())
	leader.apply(20)
	leader.snapshot(20)
	data, files, random := leader.stream(), vfs.NewCrashableMem(), rand.New(rand.NewPCG(1, 1))
	var crashes []*vfs.MemFS
	crash := errorfs.InjectorFunc(func(errorfs.Op) error {
		for range 100 {
			crashes = append(crashes, files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: random}))
		}
		return nil
	})
	var err error
	if follower.snaps, err = New(errorfs.Wrap(files, crash), "/snapshots", follower.db); err != nil {
		t.Fatal(err)
	}
	sent := bytes.Clone(data) // under the race detector, Pebble's MemFS changes the bytes that it is given
	arrived, err := follower.snaps.Receive(t.Context(), raftlog.Position{Index: 20, Term: 1}, bytes.NewReader(sent), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	arrived.Offer()
	k := follower.create(20).(*sink)
	if _, err := k.ReadFrom(nil); errors.Join(err, k.Close()) != nil {
		t.Fatal("the snapshot was not stored")
	}
	all := 0
	for _, left := range crashes {
		if names, _ := left.List("/snapshots"); slices.Contains(names, k.ID()+".json") {
			if all++; !slices.Contains(names, k.ID()+".data") {
				t.Fatalf("a power loss leaves %v, want %q in it", names, k.ID()+".data")
			}
			if stream := check.Must(io.ReadAll(check.Must(left.Open(k.data())))); !bytes.Equal(stream, data) {
				t.Fatalf("a power loss leaves a note with a damaged stream of %d bytes, want the %d that arrived", len(stream), len(data))
			}
		}
	}
	if all == 0 {
		t.Error("no power loss has left a note")
	}
}

// syncCounter counts the syncs of the files that it creates.
type syncCounter struct {
	vfs.FS
	syncs int
}

func (c *syncCounter) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(name, category)
	return countedFile{f, c}, err
}

type countedFile struct {
	vfs.File
	counter *syncCounter
}

func (f countedFile) SyncTo(length int64) (bool, error) {
	f.counter.syncs++
	return f.File.SyncTo(length)
}

func TestReceiveSyncsOnTheWay(t *testing.T) {
	const size = 6 * bytesPerSync
	r := openReplica(t, t.TempDir())
	counter := &syncCounter{FS: vfs.Default}
	r.snaps.fs = counter

	stream := io.LimitReader(rand.NewChaCha8([32]byte{}), size)
	check.Must(r.snaps.Receive(t.Context(), raftlog.Position{Index: 1, Term: 1}, stream, size))
	check.Greater(t, counter.syncs, 3)
}
