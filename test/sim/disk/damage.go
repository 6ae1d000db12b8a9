package disk

import (
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// DamageLog overwrites the files of the log.
func (d *Disk) DamageLog() { d.overwrite(DataDir+"/raft", ".wal") }

// DamageState overwrites the manifest of the state.
func (d *Disk) DamageState() { d.overwrite(DataDir+"/state", "MANIFEST") }

// overwrite damages the files in the subdirectories of root whose names contain part.
func (d *Disk) overwrite(root, part string) {
	damaged := 0
	dirs, _ := d.files.List(root)
	for _, dir := range dirs {
		files, _ := d.files.List(root + "/" + dir)
		for _, file := range files {
			if !strings.Contains(file, part) {
				continue
			}
			f, err := d.files.Create(root+"/"+dir+"/"+file, vfs.WriteCategoryUnspecified)
			if err == nil {
				_, err = f.Write([]byte("not what was there"))
				err = errors.Join(err, f.Sync(), f.Close())
			}
			if err != nil {
				panic(err)
			}
			damaged++
			d.syncDir(root + "/" + dir) // or a power loss would bring the intact file back
		}
	}
	if damaged == 0 {
		panic("there is nothing to damage in " + root)
	}
}

func (d *Disk) syncDir(name string) {
	dir, err := d.files.OpenDir(name)
	if err == nil {
		err = errors.Join(dir.Sync(), dir.Close())
	}
	if err != nil {
		panic(err)
	}
}
