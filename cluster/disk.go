package cluster

import (
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Disk stores the files of a node. The default is the operating system's file system. Tests use
// an in-memory disk that stalls, fails and loses unsynced data.
type Disk interface {
	// Files stores the identity, the state and the snapshots.
	Files() vfs.FS
	// OpenLog opens or creates raft's log in dir. It returns ErrLogCorrupt if the log is
	// damaged.
	OpenLog(dir string) (Log, error)
}

// Log is raft's log and its stable store: a raft.LogStore, a raft.StableStore and an io.Closer. A
// write is on disk when it returns nil. After an error it may or may not be.
//
// If deleted entries can stay on its disk, give it the method EraseDeleted() error, which removes them. A wrapper of
// the result of [OpenLog] must pass that method on.
type Log raftlog.Log

// OpenLog opens or creates raft's write-ahead log in dir. Use it to implement a custom Disk with its own file
// system. The log begins a new file after segmentBytes; 0 means 16 MiB.
//
// Do not use OpenLog on a directory that the default Disk has used, because raft would forget its term and vote.
// The default Disk keeps both in a separate bbolt file, which OpenLog does not read.
func OpenLog(files vfs.FS, dir string, segmentBytes int64) (Log, error) {
	return raftlog.OpenWAL(files, dir, segmentBytes)
}

// NodeIDIn returns the id of the node that a data directory belongs to, as Open would read it. It
// returns "" if the directory is unused, or if its identity is damaged or cannot be read. It changes
// nothing, so the node may be running.
func NodeIDIn(dataDir string) string {
	name, err := identity.Read(vfs.Default, dataDir)
	if err != nil {
		return ""
	}
	return name.Node
}

// osDisk is the operating system's file system.
type osDisk struct{}

func (osDisk) Files() vfs.FS { return vfs.Default }

func (osDisk) OpenLog(dir string) (Log, error) { return raftlog.OpenFile(dir) }

// dataDir returns the settings of the data directory.
func (c Config) dataDir() datadir.Config {
	dir := datadir.Config{
		Path:           c.DataDir,
		Node:           c.NodeID,
		CacheBytes:     c.CacheBytes,
		LinkCacheBytes: c.LinkCacheBytes,
		Files:          c.Disk.Files(),
		Log:            c.Logger,
		Fatal:          c.Fatal,
	}

	// A nil OpenLog tells the data directory that it is on the operating system's disk. Only then
	// does it open the log itself, and convert or repair its files.
	if _, isDefault := c.Disk.(osDisk); !isDefault {
		dir.OpenLog = func(path string) (raftlog.Log, error) { return c.Disk.OpenLog(path) }
	}
	return dir
}
