package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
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

// DamageEntry flips one bit of a log entry in a data directory of the operating system. It returns
// false if the log has no intact entry with that index.
func DamageEntry(dataDir string, index uint64, random *rand.Rand) bool {
	segments, err := filepath.Glob(filepath.Join(dataDir, "raft", "log", "*.wal"))
	if err != nil {
		panic(err)
	}

	// A later record with the same index replaces an earlier one, so the search runs backward.
	for _, path := range slices.Backward(segments) {
		data, err := os.ReadFile(path)
		if err != nil {
			panic(err)
		}
		content := lastEntry(data, index)
		if content == nil {
			continue
		}

		content[random.IntN(len(content))] ^= 1 << random.IntN(8)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			panic(err)
		}
		return true
	}
	return false
}

// lastEntry returns the part of a segment that the checksum of an entry covers, or nil. Package wal
// defines the record: size u32, CRC-32C u32, kind u8, index u64, and more.
func lastEntry(segment []byte, index uint64) []byte {
	const head, kindEntry = 8, 1
	start := binary.LittleEndian.AppendUint64([]byte{kindEntry}, index)

	for at := bytes.LastIndex(segment, start); at >= head; at = bytes.LastIndex(segment[:at], start) {
		record := segment[at-head:]
		size, sum := binary.LittleEndian.Uint32(record), binary.LittleEndian.Uint32(record[4:])
		if size > head && int64(size) <= int64(len(record)) && crc32.Checksum(record[head:size], crc32.MakeTable(crc32.Castagnoli)) == sum {
			return record[head:size]
		}
	}
	return nil
}
