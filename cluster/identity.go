package cluster

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/mux"
)

// identityFile identifies the node that a data directory belongs to. It is written before
// anything else, so that a directory can neither be passed on to another node nor be shared.
const identityFile = "node.json"

// identity is the content of the file.
type identity struct {
	mu   sync.Mutex
	fs   vfs.FS
	dir  string
	lock io.Closer

	Node    string `json:"node"`
	Disk    string `json:"disk"`              // random, created with the directory
	Cluster string `json:"cluster,omitempty"` // set once the node knows its cluster

	// Began is when the latest process started, see begin.
	Began  uint64 `json:"began,omitempty"`
	before uint64

	// Replaces is the id of the damaged directory that the cluster shall replace by this one;
	// see rejoin.go.
	Replaces string `json:"replaces,omitempty"`
}

// openIdentity locks the data directory and reads its identity, or creates one.
func openIdentity(fs vfs.FS, dir, node string) (*identity, error) {
	if err := disk.MakeDir(fs, dir); err != nil {
		return nil, fmt.Errorf("data directory: %w; create it, or choose another one", err)
	}
	lock, err := lockDir(fs, dir)
	if err != nil {
		return nil, err
	}
	id := &identity{fs: fs, dir: dir, lock: lock}
	if err := id.load(node); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return id, nil
}

// hasJoined reports whether the data directory belongs to a cluster. It does not lock the directory.
func hasJoined(fs vfs.FS, dir string) bool {
	var id identity
	data, err := disk.ReadFile(fs, filepath.Join(dir, identityFile))
	return err == nil && json.Unmarshal(data, &id) == nil && id.Cluster != ""
}

func lockDir(fs vfs.FS, dir string) (io.Closer, error) {
	lock, err := fs.Lock(filepath.Join(dir, "LOCK"))
	if pathErr := (*os.PathError)(nil); errors.As(err, &pathErr) {
		return nil, fmt.Errorf("data directory is not writable: %w; make it writable for the user that runs kgs, or choose another one", err)
	}
	if err != nil {
		return nil, fmt.Errorf("data directory %s is in use by another process; stop that process, or choose another directory", dir)
	}
	return lock, nil
}

func (id *identity) load(node string) error {
	data, err := disk.ReadFile(id.fs, filepath.Join(id.dir, identityFile))
	if errors.Is(err, os.ErrNotExist) {
		id.Node, id.Disk = node, randomID()
		return id.save()
	}
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if err := json.Unmarshal(data, id); err != nil || id.Node == "" || id.Disk == "" {
		return fmt.Errorf("%s is damaged (%v); remove this node from the cluster, empty its data directory, and join it again",
			filepath.Join(id.dir, identityFile), err)
	}
	if id.Node != node {
		return fmt.Errorf("data directory %s belongs to node %q, but this node is %q: correct the node id or the directory", id.dir, id.Node, node)
	}
	return nil
}

// save writes the file atomically.
func (id *identity) save() error {
	data, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return err
	}
	return disk.ReplaceFile(id.fs, filepath.Join(id.dir, identityFile), append(data, '\n'))
}

// self returns what the node sends about itself on connections.
func (id *identity) self() mux.Identity {
	id.mu.Lock()
	defer id.mu.Unlock()
	return mux.Identity{ClusterID: id.Cluster, NodeID: id.Node, DiskID: id.Disk, Began: id.Began, BeganBefore: id.before}
}

// begin records that a process has started, so that other nodes can detect an old copy of the
// data directory. On a full disk, the process continues as the previous one.
func (id *identity) begin(now time.Time) error {
	id.mu.Lock()
	defer id.mu.Unlock()
	last := id.Began
	id.Began = max(last+1, uint64(max(now.UnixMilli(), 1)))
	if err := id.save(); err != nil {
		id.Began = last
		if disk.IsFull(err) {
			return nil
		}
		return fmt.Errorf("data directory: %w", err)
	}
	id.before = last
	return nil
}

// adopt records the cluster that the node belongs to. It returns once this is on disk.
func (id *identity) adopt(cluster string) error {
	id.mu.Lock()
	defer id.mu.Unlock()
	if id.Cluster == cluster {
		return nil
	}
	if id.Cluster != "" {
		return fmt.Errorf("%w: this data directory belongs to cluster %s, not to %s", ErrWrongCluster, id.Cluster, cluster)
	}
	id.Cluster = cluster
	if err := id.save(); err != nil {
		id.Cluster = "" // so that the next call saves it
		return err
	}
	return nil
}

func (id *identity) close() error { return id.lock.Close() }

func randomID() string {
	var b [8]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}
