package identity

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// The files of the identity in a data directory. Older builds rewrite NameFile without the
// fields that they do not know, so everything else is in historyFile. That file repeats the
// name, and so replaces a lost NameFile.
const (
	NameFile    = "node.json"
	historyFile = "history.json"
)

// Name says to whom a data directory belongs. It is written before anything else.
type Name struct {
	Node    string `json:"node"`
	Disk    string `json:"disk"`
	Cluster string `json:"cluster,omitempty"` // set once the node knows it, and only after raft's log was created

	// Until a directory that replaces a damaged one knows its cluster: see replace.go.
	Replaces string `json:"replaces,omitempty"`
	Aside    string `json:"aside,omitempty"`
}

// history is the content of historyFile.
type history struct {
	Name
	Lineage      Lineage           `json:"lineage,omitzero"`
	Ancestors    []Lineage         `json:"ancestors,omitempty"`
	Followed     bool              `json:"followed,omitempty"`
	Incarnations []uint64          `json:"incarnations,omitempty"`
	Peers        map[string]peer   `json:"peers,omitempty"`
	Lost         map[string]string `json:"lost,omitempty"` // addresses of the members that a recovery has left behind
	LostAt       time.Time         `json:"lost_at,omitzero"`
	Verdict      *Refusal          `json:"verdict,omitempty"`
}

// File is the identity of a data directory, which it keeps locked. It is safe for concurrent use.
type File struct {
	// Damage is why Open has ignored the history; nil if it has not. The node can run without one.
	Damage error

	fs   vfs.FS
	dir  string
	lock io.Closer

	saving sync.Mutex // held during a write; guards named
	named  Name       // the content of NameFile

	mu    sync.Mutex // never held during a write
	now   history
	dirty bool // now differs from the files
}

// Open locks a data directory and reads its identity. It creates both if there are none.
func Open(files vfs.FS, dir, node string) (*File, error) {
	if err := disk.MakeDir(files, dir); err != nil {
		return nil, fmt.Errorf("data directory: %w; create it, or choose another one", err)
	}
	lock, err := Lock(files, dir)
	if err != nil {
		return nil, err
	}
	f := &File{fs: files, dir: dir, lock: lock}
	if err := f.load(node); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return f, nil
}

// Lock keeps other processes out of a data directory.
func Lock(files vfs.FS, dir string) (io.Closer, error) {
	lock, err := files.Lock(filepath.Join(dir, "LOCK"))
	if errors.As(err, new(*fs.PathError)) {
		return nil, fmt.Errorf("data directory is not writable: %w; make it writable for the user that runs kgs, or choose another one", err)
	}
	if err != nil {
		return nil, fmt.Errorf("data directory %s is in use by another process; stop that process, or choose another directory", dir)
	}
	return lock, nil
}

// ErrNameless: a data directory has data, but no readable name.
var ErrNameless = errors.New("the only member of a cluster is repaired by kgs cluster recover --yes; for any other node, run kgs cluster replace ID, and start it with an empty data directory")

var errDamaged = errors.New("damaged")

// Read returns the name of a data directory without locking it. The error is fs.ErrNotExist if
// no node has used the directory.
func Read(files vfs.FS, dir string) (Name, error) {
	h, _, err := read(files, dir)
	return h.Name, err
}

// read returns the identity, and the content of NameFile.
func read(files vfs.FS, dir string) (h history, named Name, err error) {
	if planned, ok := replacement(files, dir); ok {
		return history{Name: planned}, named, nil // the name of the directory is about to be this one
	}

	named, err = readJSON[Name](files, dir, NameFile)
	h, unread := readJSON[history](files, dir, historyFile)
	for _, err := range []error{err, unread} {
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, errDamaged) {
			return h, named, fmt.Errorf("data directory: %w", err)
		}
	}

	switch {
	case err == nil && h.Disk != named.Disk: // of a replaced directory, only the addresses are still of use
		h = history{Name: named, Peers: h.addresses()}
	case err == nil:
		h.Name = named
	case unread == nil:
	case errors.Is(err, errDamaged):
		return h, named, fmt.Errorf("%v: %w", err, ErrNameless)
	case hasData(files, dir):
		return h, named, fmt.Errorf("%s is missing: %w", filepath.Join(dir, NameFile), ErrNameless)
	default:
		return h, named, err
	}

	return h, named, nil
}

func (n Name) name() Name { return n }

// readJSON reads a file that contains a name. After an error it returns the zero value.
func readJSON[T interface{ name() Name }](files vfs.FS, dir, file string) (none T, err error) {
	path := filepath.Join(dir, file)
	data, err := disk.ReadFile(files, path)
	if err != nil {
		return none, err
	}
	var content T
	if json.Unmarshal(data, &content) != nil || content.name().Node == "" || content.name().Disk == "" {
		return none, fmt.Errorf("%s is %w", path, errDamaged)
	}
	return content, nil
}

func (f *File) write(file string, content any) error {
	data, err := json.MarshalIndent(content, "", "  ")
	if err != nil {
		return err
	}
	return disk.ReplaceFile(f.fs, filepath.Join(f.dir, file), append(data, '\n'))
}

// WriteName gives a directory a name that it has lost.
func WriteName(files vfs.FS, dir string, name Name) error {
	return (&File{fs: files, dir: dir}).write(NameFile, name)
}

func (f *File) load(node string) (err error) {
	f.now, f.named, err = read(f.fs, f.dir)
	f.dirty = true // one of the files may be missing
	if _, unread := readJSON[history](f.fs, f.dir, historyFile); errors.Is(unread, errDamaged) {
		f.Damage = unread
	}

	switch {
	case errors.Is(err, fs.ErrNotExist):
		f.now.Name = Name{Node: node, Disk: RandomID()}
		f.named = f.now.Name
		return f.write(NameFile, f.named)
	case err != nil:
		return err
	case f.now.Node != node:
		return fmt.Errorf("data directory %s belongs to node %q, but this node is %q: correct the node id or the directory", f.dir, f.now.Node, node)
	}

	if planned, ok := replacement(f.fs, f.dir); ok {
		return f.moveAside(planned)
	}
	return nil
}

// update makes a change once it is on the disk, together with all earlier ones. change is
// called twice.
func (f *File) update(change func(*history) error) error {
	f.saving.Lock()
	defer f.saving.Unlock()

	f.mu.Lock()
	next, dirty := f.now, f.dirty
	next.Peers, f.dirty = maps.Clone(next.Peers), false
	f.mu.Unlock()
	err := change(&next)
	if err == nil {
		dirty, err = true, f.write(historyFile, next)
	}
	if err == nil && next.Name != f.named {
		err = f.write(NameFile, next.Name)
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	if err != nil {
		f.dirty = f.dirty || dirty
		return err
	}

	f.named = next.Name
	return change(&f.now)
}

// Sync writes the changes that are only in memory.
func (f *File) Sync() error {
	f.saving.Lock() // a write in progress has cleared dirty, but is not durable yet
	f.mu.Lock()
	dirty := f.dirty
	f.mu.Unlock()
	f.saving.Unlock()
	if !dirty {
		return nil
	}
	return f.update(func(*history) error { return nil })
}

// Close unlocks the directory. It does not call Sync.
func (f *File) Close() error { return f.lock.Close() }

// RandomID returns a new id for a cluster, a disk or a restore.
func RandomID() string {
	var b [8]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}
