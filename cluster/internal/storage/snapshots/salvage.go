package snapshots

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Salvage returns the newest readable note in dir whose stream is not waiting to be restored,
// and the index that the state had then. It returns zero values if there is none, and changes
// nothing.
func Salvage(files vfs.FS, dir string) (meta raft.SnapshotMeta, applied uint64, err error) {
	names, err := files.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return meta, 0, err
	}

	slices.Sort(names)
	s := &Store{fs: files, dir: dir}
	for _, name := range slices.Backward(names) {
		id, ok := strings.CutSuffix(name, ".json")
		if !ok || slices.Contains(names, id+".data") {
			continue
		}
		if n, err := s.note(id); !errors.Is(err, ErrDamaged) {
			return n.SnapshotMeta, n.Applied, err
		}
	}

	return meta, 0, nil
}

// Note records a snapshot that ends at an entry which the state contains.
func (s *Store) Note(at raftlog.Position, members raft.Configuration) error {
	k, err := s.Create(1, at.Index, at.Term, members, at.Index, nil)
	if err != nil {
		return err
	}
	if err := s.db.Flush(); err != nil {
		return errors.Join(err, k.Cancel())
	}
	return k.Close()
}
