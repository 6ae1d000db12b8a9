package snapshots

import (
	"encoding/json"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/store"
)

// sink writes one snapshot.
type sink struct {
	store    *Store
	metadata metadata
	file     vfs.File // nil for the node's own snapshot
	done     bool
}

func (k *sink) ID() string { return k.metadata.ID }

func (k *sink) data() string { return k.store.path(k.metadata.ID, ".data") }

func (k *sink) Write(p []byte) (int, error) {
	if err := k.store.Room(int64(len(p))); err != nil {
		return 0, err
	}

	if k.file == nil {
		f, err := k.store.fs.Create(k.data(), vfs.WriteCategoryUnspecified)
		if err != nil {
			return 0, err
		}
		k.file, k.metadata.Received = f, true
	}

	n, err := k.file.Write(p)
	k.metadata.Size += int64(n)
	return n, err
}

// Close makes the snapshot visible: it syncs the stream and its name first, then writes the metadata.
// Metadata without its stream would look like a snapshot that was already restored.
func (k *sink) Close() error {
	if k.done {
		return nil
	}

	k.done = true
	if k.file != nil {
		// Restoring the stream takes about the same amount of space again.
		if err := errors.Join(k.store.Room(k.metadata.Size), k.file.Sync(), k.file.Close(), disk.SyncDir(k.store.fs, k.store.dir), k.readApplied()); err != nil {
			return errors.Join(err, k.store.fs.Remove(k.data()))
		}
	} else {
		// The store does not rely on its caller to keep snapshots from overlapping. Received
		// ones were compared in Create.
		if err := k.store.isNewest(k.metadata.Index); err != nil {
			return err
		}
		received, err := k.store.ReceivedUpTo()
		if err != nil {
			return err
		}
		k.metadata.ReceivedUpTo = received
	}

	data, err := json.Marshal(k.metadata)
	if err != nil {
		return err
	}
	if err := disk.ReplaceFile(k.store.fs, k.store.path(k.metadata.ID, ".json"), disk.WithChecksum(data)); err != nil {
		return err
	}
	if k.file == nil {
		k.store.Took(raftlog.Position{Index: k.metadata.Index, Term: k.metadata.Term})
	}

	return k.store.dropOld(k.metadata.ID)
}

// readApplied reads the applied index of a received stream into the metadata.
func (k *sink) readApplied() error {
	f, err := k.store.fs.Open(k.data())
	if err != nil {
		return err
	}
	applied, err := store.ReadStreamHeader(f)
	k.metadata.Applied = applied.Index
	return errors.Join(err, f.Close())
}

// Cancel implements raft.SnapshotSink.
func (k *sink) Cancel() error {
	if k.done {
		return nil
	}
	k.done = true
	if k.file == nil {
		return nil
	}
	return errors.Join(k.file.Close(), k.store.fs.Remove(k.data()))
}
