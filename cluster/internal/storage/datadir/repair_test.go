package datadir

import (
	"os"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Leaders up to 0.11.0 send a state that is ahead of its snapshot's index. So the snapshot of the next
// leader can take a state back. A crash may follow before the node has removed the stream.
func TestAReceivedSnapshotMayTakeTheStateBack(t *testing.T) {
	d := New(t.Context(), Config{Path: t.TempDir(), Files: vfs.Default})
	check.NoError(t, os.Mkdir(d.Path("snapshots"), 0o700), os.Mkdir(d.Path("raft"), 0o700))
	write := func(name, content string) {
		check.NoError(t, os.WriteFile(d.Path("snapshots", name), []byte(content), 0o600))
	}
	at := store.Applied{Index: 120, Term: 2}

	write("100.json", `{"Index":100,"Applied":150,"Received":true}`)
	write("110.data", "the stream")
	check.ErrorIs(t, d.checkPosition(at), store.ErrCorrupt) // a stream without metadata is a leftover

	write("110.json", `{"Index":110,"Applied":120,"Received":true}`)
	check.NoError(t, d.checkPosition(at))
}
