package mistakes

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/crashfs"
)

// disk is the volume with a node's data directory. It also records what its node must know.
//
// A volume starts in memory. But kgs repairs damaged files only on the operating system's file
// system, so a mistake that needs a repair first moves the volume there.
type disk struct {
	memory *crashfs.FS // nil once it has moved
	dir    string      // the data directory

	applied uint64          // by the last process that has ended
	starts  int             // of processes
	knows   map[string]news // by node id
	voters  []string        // their disk ids, when the cluster was last whole
}

func newDisk() *disk {
	return &disk{memory: roomy(crashfs.New()), dir: "/data", knows: map[string]news{}}
}

func roomy(files *crashfs.FS) *crashfs.FS {
	files.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 2 << 30, TotalBytes: 4 << 30})
	return files
}

func (d *disk) files() vfs.FS {
	if d.memory == nil {
		return vfs.Default
	}
	return d.memory
}

// mount returns the settings of a node with this volume.
func (d *disk) mount(cfg cluster.Config) cluster.Config {
	cfg.DataDir = d.dir
	cfg.CacheBytes = cacheBytes
	if d.memory != nil {
		cfg.Disk = memoryDisk{d.memory}
	}
	return cfg
}

// memoryDisk implements cluster.Disk.
type memoryDisk struct{ files vfs.FS }

func (d memoryDisk) Files() vfs.FS { return d.files }

func (d memoryDisk) OpenLog(dir string) (cluster.Log, error) {
	return cluster.OpenLog(d.files, dir, 32<<10)
}

// copy is a snapshot of the volume, with all that was written.
func (d *disk) copy() *disk {
	if d.memory == nil {
		return d.copyInto(filepath.Dir(d.dir))
	}

	c := *d
	c.memory = roomy(d.memory.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(0, 0))}))
	c.knows = maps.Clone(d.knows)
	return &c
}

// copyInto is like copy, but puts the copy into a folder of the operating system.
func (d *disk) copyInto(parent string) *disk {
	dir, err := os.MkdirTemp(parent, "data-")
	must(err)

	// A node may be writing. If two readings agree, the volume was in that state at one moment.
	before, contents := d.read(), d.read()
	for !maps.EqualFunc(before, contents, bytes.Equal) {
		before, contents = contents, d.read()
	}

	for _, name := range slices.Sorted(maps.Keys(contents)) { // a folder comes before its files
		if name[len(name)-1] == '/' {
			must(os.Mkdir(filepath.Join(dir, name), 0o700))
		} else {
			must(os.WriteFile(filepath.Join(dir, name), contents[name], 0o600))
		}
	}

	c := *d
	c.memory = nil
	c.dir = dir
	c.knows = maps.Clone(d.knows)
	return &c
}

// read returns the contents of all files, by their paths in the data directory. The path of a folder ends with a slash.
func (d *disk) read() map[string][]byte {
	contents := map[string][]byte{}
	var visit func(folder string)
	visit = func(folder string) {
		names, err := d.files().List(d.path(folder))
		mustUnlessDeleted(err)

		for _, name := range names {
			name = folder + name
			info, err := d.files().Stat(d.path(name))
			switch {
			case err != nil:
			case info.IsDir():
				contents[name+"/"] = nil
				visit(name + "/")
			default:
				contents[name], err = d.readFile(name)
			}
			mustUnlessDeleted(err)
		}
	}
	visit("")
	return contents
}

func (d *disk) readFile(name string) ([]byte, error) {
	f, err := d.files().Open(d.path(name))
	if err != nil {
		return nil, err
	}
	defer f.Close()

	var content bytes.Buffer
	_, err = content.ReadFrom(f)
	return content.Bytes(), err
}

func (d *disk) path(name string) string { return d.files().PathJoin(d.dir, name) }

// remove deletes files or folders of the data directory. Without the sync, the next copy would have them again.
func (d *disk) remove(names ...string) {
	for _, name := range names {
		path := d.path(name)
		dir, err := d.files().OpenDir(d.files().PathDir(path))
		must(err)
		must(errors.Join(d.files().RemoveAll(path), dir.Sync(), dir.Close()))
	}
}

// id returns the id that its node has drawn for it, or "".
func (d *disk) id() string {
	content, err := d.readFile("node.json")
	if err != nil {
		return ""
	}

	var name struct{ Disk string }
	must(json.Unmarshal(content, &name))
	return name.Disk
}

// moveToFiles restarts a member on a volume that kgs can repair. The graceful stop flushes its state.
func (a *admin) moveToFiles(m *machine) {
	a.shutDown(m)
	a.note("%s moves to the operating system's files", m)
	a.change(m, sound, func() { m.disk = m.disk.copyInto(a.tempDir) })
	a.awaitWhole()
}

// must panics at a fault of the simulation itself.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

func mustUnlessDeleted(err error) {
	if !errors.Is(err, fs.ErrNotExist) {
		must(err)
	}
}
