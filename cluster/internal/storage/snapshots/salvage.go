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

// Salvage finds the newest usable snapshot in a damaged directory, without changing any file. It
// returns raft's metadata of that snapshot, and the index that the state machine had applied when
// it was taken. Both are zero if there is no such snapshot.
//
// It skips a snapshot whose metadata is damaged. It also skips one that still has its data file: the node has
// received that snapshot, but may not have restored it.
func Salvage(files vfs.FS, dir string) (meta raft.SnapshotMeta, applied uint64, err error) {
	names, err := files.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return raft.SnapshotMeta{}, 0, err
	}
	slices.Sort(names) // oldest first

	s := &Store{fs: files, dir: dir}
	for _, name := range slices.Backward(names) {
		id, isMetadata := strings.CutSuffix(name, ".json")
		awaitsRestore := slices.Contains(names, id+".data")
		if !isMetadata || awaitsRestore {
			continue
		}

		found, err := s.readMetadata(id)
		if errors.Is(err, ErrDamaged) {
			continue
		}
		return found.SnapshotMeta, found.Applied, err
	}

	return raft.SnapshotMeta{}, 0, nil
}

// AwaitsRestore reports whether the newest snapshot in a directory still has its data file. The state
// is then either that of the snapshot, or about to be replaced by it.
func AwaitsRestore(files vfs.FS, dir string) bool {
	names, _ := files.List(dir) // Salvage and New report any error
	slices.Sort(names)

	for _, name := range slices.Backward(names) {
		if id, isMetadata := strings.CutSuffix(name, ".json"); isMetadata {
			return slices.Contains(names, id+".data")
		}
	}
	return false
}

// Record writes the metadata of a snapshot at a log position that the state already includes. A repair calls
// it, so that raft starts from there and needs no earlier entries.
func (s *Store) Record(at raftlog.Position, members raft.Configuration) error {
	const snapshotVersion = 1 // of raft's format
	sink, err := s.Create(snapshotVersion, at.Index, at.Term, members, at.Index, nil)
	if err != nil {
		return err
	}

	// The state must be on disk before the snapshot becomes visible.
	if err := s.db.Flush(); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}
