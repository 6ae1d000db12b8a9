package snapshots

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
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
		t.Fatal(n, err)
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
			t.Errorf("after a snapshot at %d: %d, %v", index, got, err)
		}
	}
}
