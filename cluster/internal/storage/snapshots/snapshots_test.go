package snapshots

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

func TestSnapshotOfOnesOwnCopiesNothing(t *testing.T) {
	r := openReplica(t, t.TempDir())
	r.apply(500)
	id := r.snapshot(500)
	files := r.files()
	if size := files[id+".json"]; len(files) != 1 || size == 0 || size > 1000 {
		t.Errorf("files %v; want one file of 1 to 1000 bytes", files)
	}
	if metas := r.list(); len(metas) != 1 || metas[0].Index != 500 || metas[0].ConfigurationIndex != 1 {
		t.Errorf("list: got %+v; want 1 meta, metas[0].Index = 500 and metas[0].ConfigurationIndex = 1",
			metas)
	}
}

func TestSnapshotNotesDoNotPileUp(t *testing.T) {
	r := openReplica(t, t.TempDir())
	for index := uint64(10); index <= 100; index += 10 {
		r.apply(index)
		r.snapshot(index)
	}
	metas := r.list()
	if len(metas) != keptMetadata || metas[0].Index != 100 || metas[1].Index != 90 {
		t.Errorf("%d notes, newest first: %+v; want %v metas, metas[0].Index = 100 and metas[1].Index = 90",
			len(metas), metas, keptMetadata)
	}
	if files := r.files(); len(files) != keptMetadata {
		t.Errorf("files %v, want %v files", files, keptMetadata)
	}
}

// Raft panics if a follower accepts a snapshot that is older than its newest one. kgs refuses such a snapshot.
//
// The log begins at the newest snapshot, so it does not follow an older one.
func TestSnapshotOlderThanTheNewestIsRefused(t *testing.T) {
	r := openReplica(t, t.TempDir())
	var took []raftlog.Position
	r.snaps.Took = func(end raftlog.Position) { took = append(took, end) }
	r.apply(20)
	r.snapshot(20)
	if k, err := r.snaps.Create(1, 19, 1, raft.Configuration{}, 1, nil); err == nil {
		t.Error("one up to 19 is taken", k)
	}
	r.receive(20, r.stream())
	r.apply(30)
	r.snapshot(30)
	if want := []raftlog.Position{{Index: 20, Term: 1}, {Index: 30, Term: 1}}; !slices.Equal(took, want) { // the received one is missing, because the state machine has not restored it
		t.Errorf("told of %v, want %v", took, want)
	}
}

// The stream contains the state at the time it is opened, which is ahead of the metadata. The receiver skips
// the entries that it already contains.
func TestSnapshotStreamIsAheadOfItsNote(t *testing.T) {
	leader, follower := openReplica(t, t.TempDir()), openReplica(t, t.TempDir())
	leader.apply(20)
	leader.snapshot(20)
	leader.apply(30)
	follower.restore(follower.receive(20, leader.stream()))
	sameState(t, leader, follower)
	again := follower.reopen()
	if err := again.snaps.Recover(again.machine); err != nil {
		t.Fatal(err)
	}
	sameState(t, leader, again)
	again.apply(31)
	leader.apply(31)
	sameState(t, leader, again)
}

// Barriers and configurations have indexes in raft's log, but never reach the state machine. So the metadata
// may be ahead of the state machine and still be valid.
func TestSnapshotWhoseLastEntriesAreRaftsOwn(t *testing.T) {
	leader := openReplica(t, t.TempDir())
	leader.apply(20)
	leader.snapshot(35)
	stream := leader.stream() // it can be sent
	leader = leader.reopen()
	if err := leader.snaps.Recover(leader.machine); err != nil {
		t.Errorf("after a restart: %v", err)
	}
	follower := openReplica(t, t.TempDir())
	follower.restore(follower.receive(35, stream))
	follower = follower.reopen()
	if err := follower.snaps.Recover(follower.machine); err != nil {
		t.Errorf("after a restart of who received it: %v", err)
	}
	sameState(t, leader, follower)
}

// A received stream is needed until it is restored. The metadata of the next snapshot makes it obsolete.
func TestSnapshotReceivedStreamGoesWithTheNextNote(t *testing.T) {
	leader, follower := openReplica(t, t.TempDir()), openReplica(t, t.TempDir())
	leader.apply(20)
	leader.snapshot(20)
	id := follower.receive(20, leader.stream())
	if follower.files()[id+".data"] == 0 {
		t.Fatalf("files %v", follower.files())
	}
	follower.restore(id)
	follower.apply(25)
	follower.snapshot(25)
	files := slices.Collect(maps.Keys(follower.files()))
	if slices.ContainsFunc(files, func(name string) bool { return strings.HasSuffix(name, ".data") }) {
		t.Errorf("files %v", files)
	}
	if _, reader, err := follower.snaps.Open(id); err != nil { // it can still be opened, from the store
		t.Error(err)
	} else {
		reader.Close()
	}
}

// A leader may send its snapshot again. The new one has the same index, and must remain until
// it is restored.
func TestSnapshotReceivedAgainIsKept(t *testing.T) {
	from := openReplica(t, t.TempDir())
	from.apply(10)
	from.snapshot(10)
	data := from.stream()
	to := openReplica(t, t.TempDir())
	var id string
	for range 12 { // the names are random
		own, again := to.create(10), to.create(10) // either may sort last
		_, err := again.Write(data)
		if err := errors.Join(err, own.Close(), again.Close()); err != nil {
			t.Fatal(err)
		}
		if id = again.ID(); to.files()[id+".data"] == 0 {
			t.Fatalf("files %v", to.files())
		}
	}
	to.restore(id)
	sameState(t, from, to)
}

// If the node's own snapshot completes while a stream is being received, it does not touch the
// files of the other.
func TestSnapshotOfOnesOwnLeavesAReceiptUnderWay(t *testing.T) {
	leader, follower := openReplica(t, t.TempDir()), openReplica(t, t.TempDir())
	leader.apply(50)
	leader.snapshot(50)
	data := leader.stream()
	follower.apply(10)
	own, coming := follower.create(10), follower.create(50)
	half := len(data) / 2
	if _, err := coming.Write(data[:half]); err != nil {
		t.Fatal(err)
	}
	if err := own.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := coming.Write(data[half:]); err != nil {
		t.Fatal(err)
	}
	if err := coming.Close(); err != nil {
		t.Fatal(err)
	}
	follower.restore(coming.ID())
	sameState(t, leader, follower)
}

func TestSnapshotCancelledLeavesNothing(t *testing.T) {
	leader, follower := openReplica(t, t.TempDir()), openReplica(t, t.TempDir())
	leader.apply(20)
	leader.snapshot(20)
	k := follower.create(20)
	if _, err := k.Write(leader.stream()[:100]); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(k.Cancel(), k.Close(), k.Cancel()); err != nil {
		t.Error(err)
	}
	if files := follower.files(); len(files) != 0 {
		t.Errorf("files %v, want no files", files)
	}
	if err := follower.create(21).Cancel(); err != nil { // nothing was written to it
		t.Error(err)
	}
}

func TestSnapshotStreamThatIsNoneIsNotTaken(t *testing.T) {
	r := openReplica(t, t.TempDir())
	k := r.create(20)
	if _, err := k.Write([]byte("not a stream of this version")); err != nil {
		t.Fatal(err)
	}
	if err := k.Close(); err == nil {
		t.Error("no error")
	}
	if files := r.files(); len(files) != 0 {
		t.Errorf("files %v, want no files", files)
	}
}

// Raft could truncate the log before the state is on disk. kgs flushes the state first.
//
// After a crash at any step of receiving and restoring, the snapshots can be opened, and
// recover restores the newest complete one.
func TestSnapshotCrashAtEachStep(t *testing.T) {
	leader := openReplica(t, t.TempDir())
	leader.apply(50)
	leader.snapshot(50)
	data := leader.stream()
	for _, c := range []struct {
		name  string
		crash func(*replica) // leaves the files as a crash would
		want  uint64
	}{
		{"before anything", func(*replica) {}, 10},
		{"half of the stream is there", func(r *replica) {
			if _, err := r.create(50).Write(data[:len(data)/2]); err != nil {
				t.Fatal(err)
			}
		}, 10},
		{"the stream is there, its note half written", func(r *replica) {
			id := r.receive(50, data)
			metadata := r.snaps.path(id, ".json")
			if err := errors.Join(os.WriteFile(metadata+".tmp", []byte("{"), 0o600), os.Remove(metadata)); err != nil {
				t.Fatal(err)
			}
		}, 10},
		{"received, not restored", func(r *replica) { r.receive(50, data) }, 50},
		{"restored", func(r *replica) { r.restore(r.receive(50, data)) }, 50},
		{"restored, and the stream is removed", func(r *replica) {
			r.restore(r.receive(50, data))
			r.dropRestored()
		}, 50},
		{"restored, and entries came", func(r *replica) {
			r.restore(r.receive(50, data))
			r.apply(60)
		}, 60},
	} {
		for _, before := range []string{"first snapshot", "second snapshot"} {
			t.Run(before+", "+c.name, func(t *testing.T) {
				r := openReplica(t, t.TempDir())
				r.apply(10)
				if before == "second snapshot" {
					r.snapshot(10)
				}
				c.crash(r)
				r = r.reopen()
				if err := r.snaps.Recover(r.machine); err != nil {
					t.Fatal(err)
				}
				if got := r.machine.Applied(); got != c.want {
					t.Errorf("the state is at index %d, want %d", got, c.want)
				}
				known := len(r.list())
				for name := range r.files() {
					if !strings.HasSuffix(name, ".json") && !strings.HasSuffix(name, ".data") {
						t.Errorf("left over: %s", name)
					}
				}
				if len(r.files()) > 2*known {
					t.Errorf("%d snapshots, files %v", known, r.files())
				}
			})
		}
	}
}

// A damaged stream on disk is dropped if there is an older snapshot. Otherwise the node must
// not start.
func TestSnapshotRecoverFromADamagedStream(t *testing.T) {
	leader := openReplica(t, t.TempDir())
	leader.apply(50)
	leader.snapshot(50)
	data := leader.stream()
	for _, older := range []bool{true, false} {
		r := openReplica(t, t.TempDir())
		r.apply(10)
		if older {
			r.snapshot(10)
		}
		id := r.receive(50, data)
		damaged := bytes.Clone(data)
		damaged[len(damaged)/2] ^= 0xff
		if err := os.WriteFile(r.snaps.path(id, ".data"), damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		r = r.reopen()
		err := r.snaps.Recover(r.machine)
		if (err == nil) != older {
			t.Errorf("with an older snapshot: %v; %v", older, err)
		}
		if got := r.machine.Applied(); got != 10 {
			t.Errorf("the state is at index %d, want 10", got)
		}
		if older && (len(r.list()) != 1 || r.list()[0].Index != 10) {
			t.Errorf("raft would begin with %+v", r.list())
		}
	}
}

// A state that is older than its own flushed snapshot has lost entries that raft may have
// deleted from the log.
func TestSnapshotRecoverFromAStateThatWentBack(t *testing.T) {
	r := openReplica(t, t.TempDir())
	r.apply(20)
	r.snapshot(20)
	r.db.Close()
	if err := os.RemoveAll(filepath.Join(r.dir, "state")); err != nil {
		t.Fatal(err)
	}
	r = openReplica(t, r.dir)
	if err := r.snaps.Recover(r.machine); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf(`got %v, want an error with "damaged"`, err)
	}
	if _, reader, err := r.snaps.Open(r.list()[0].ID); err == nil {
		reader.Close()
		t.Error("and would be sent to others")
	}
}

func TestSnapshotReaderGivenUpHalfWay(t *testing.T) {
	r := openReplica(t, t.TempDir())
	r.apply(500)
	_, reader, err := r.snaps.Open(r.snapshot(500))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(reader, make([]byte, 10)); err != nil {
		t.Fatal(err)
	}
	if err := reader.Close(); err != nil {
		t.Error(err)
	}
	r.reopen() // hangs if the view is still open
}

// Older releases kept such metadata. Raft must not start from the older one.
func TestSnapshotRecoverAfterTwoThatWereNotRestored(t *testing.T) {
	leader, r := openReplica(t, t.TempDir()), openReplica(t, t.TempDir())
	leader.apply(50)
	leader.snapshot(50)
	data := leader.stream()
	r.apply(10)
	r.receive(50, data)
	stream := r.snaps.path(r.receive(50, data), ".data")
	if err := os.WriteFile(stream, data[:len(data)/2], 0o600); err != nil {
		t.Fatal(err)
	}
	r = r.reopen()
	if err := r.snaps.Recover(r.machine); err == nil {
		t.Fatalf("the state is at index %d, and raft would begin at %d", r.machine.Applied(), r.list()[0].Index)
	}
	if err := errors.Join(os.WriteFile(stream, data, 0o600), r.snaps.Recover(r.machine)); err != nil {
		t.Fatal(err)
	}
	sameState(t, leader, r)
}
