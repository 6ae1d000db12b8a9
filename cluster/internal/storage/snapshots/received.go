package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// bytesPerSync spreads the writes of an arriving snapshot over its transfer. One sync of 500 MB at the
// end made the p99 of other writes to the same disk four times as high.
const bytesPerSync = 1 << 20

// Received is a snapshot that has arrived but is not installed yet.
type Received struct {
	store *Store
	path  string
	End   raftlog.Position
	Size  int64
	id    string // of its metadata, once raft has taken the file
}

// Receive writes a snapshot from another node to a file. If ctx ends, it returns the cause.
func (s *Store) Receive(ctx context.Context, end raftlog.Position, stream io.Reader, size int64) (*Received, error) {
	if err := s.isNewest(end.Index); err != nil {
		return nil, err
	}

	// Restoring the snapshot takes about the same amount of space again. Compressed rows can take
	// more; if that is missing, the restore fails, and the status shows its error.
	if err := s.Room(2 * size); err != nil {
		return nil, fmt.Errorf("%w, and another %s to receive and install the state", err, humanize.Bytes(uint64(2*size)))
	}

	k := &Received{store: s, path: s.path(fmt.Sprintf("arriving-%016x", rand.Uint64()), ".data"), End: end, Size: size}
	f, err := s.fs.Create(k.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	f = vfs.NewSyncingFile(f, vfs.SyncingFileOptions{BytesPerSync: bytesPerSync})

	n, err := io.Copy(checkedWriter{f, func(p []byte) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return s.Room(int64(len(p)))
	}}, stream)
	if err == nil && n != size {
		err = io.ErrUnexpectedEOF
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return nil, errors.Join(err, k.Remove())
	}

	return k, nil
}

// Offer has raft install the snapshot: its sink takes over the file. Call done afterwards.
func (k *Received) Offer() (done func()) {
	k.store.offered.Store(k)
	return func() { k.store.offered.Store(nil) }
}

// Offered returns the snapshot that raft is about to install, or nil.
func (s *Store) Offered() *Received { return s.offered.Load() }

// Remove deletes the file unless raft has installed the snapshot.
func (k *Received) Remove() error { return k.store.removeIfThere(k.path) }

// Withdraw deletes a received snapshot that raft has failed to install. Do not call it while a snapshot is being
// restored.
//
// Raft stores a snapshot's metadata before the state machine restores the data, and does not remove the metadata if
// the restore fails. Without Withdraw, the node would believe that it has the snapshot. It would refuse older
// snapshots, delete the metadata of its real snapshots as outdated, and later start from a state that it never had.
// Deleting the snapshot is safe, because the leader got no acknowledgement, and raft has not deleted any log
// entries.
//
// Withdraw keeps the snapshot if its data may already have replaced the node's state before the error.
func (k *Received) Withdraw() error {
	s := k.store
	if k.id == "" {
		return nil
	}
	n, err := s.readMetadata(k.id)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return s.removeIfThere(s.path(k.id, ".data"))
	case err != nil, s.db.Applied().Index == n.Applied, s.db.Err() != nil:
		return err
	}
	return s.drop(k.id)
}

// checkedWriter calls check before each write.
type checkedWriter struct {
	io.Writer
	check func(p []byte) error
}

func (w checkedWriter) Write(p []byte) (int, error) {
	if err := w.check(p); err != nil {
		return 0, err
	}
	return w.Writer.Write(p)
}

// ReadFrom implements io.ReaderFrom, which raft uses to fill the sink: it renames the file of
// the snapshot that has arrived.
func (k *sink) ReadFrom(r io.Reader) (int64, error) {
	arrived := k.store.offered.Load()
	if arrived == nil || arrived.End != (raftlog.Position{Index: k.metadata.Index, Term: k.metadata.Term}) {
		return io.Copy(checkedWriter{k, func([]byte) error { return nil }}, r) // hides ReadFrom from io.Copy
	}
	if err := k.store.fs.Rename(arrived.path, k.data()); err != nil {
		return 0, err
	}

	f, err := k.store.fs.Open(k.data())
	if err != nil {
		return 0, errors.Join(err, k.store.fs.Remove(k.data()))
	}

	k.file = f
	k.metadata.Received = true
	k.metadata.Size = arrived.Size
	arrived.id = k.metadata.ID
	return arrived.Size, nil
}
