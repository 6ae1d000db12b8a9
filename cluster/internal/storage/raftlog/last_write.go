package raftlog

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// progress says how far the stores of a log have come. Only what is on the disk counts.
type progress struct {
	Log    uint64 // id of the write-ahead log
	Batch  uint64 // number of its last batch
	Ballot uint64 // number of the last ballot; 0 in format 2
}

// lastWriteFile records the sequence numbers of the latest writes to the write-ahead log and to the ballot file
// (term and vote). With these numbers, the node can tell a write that was damaged later from one that a crash
// interrupted.
//
// For example, the log's last readable write has the number 41. If this file says 42, then write 42 was complete
// once, and the log is damaged. Without this file, the node would assume that a crash had interrupted write 42, or
// that there never was such a write, and would silently continue from 41.
//
// A number is recorded only after its write was synced, so this file is never ahead of an intact log or ballot.
// This file itself is never synced: it is exact after the process exits, but may be some seconds behind after a
// power loss. If this file is missing or damaged, it proves nothing, and is ignored.
type lastWriteFile struct {
	mu   sync.Mutex
	file vfs.File // nil if it is closed, or there was no space for it
}

// readLastWrite returns the progress in a last-write file, or zero if there is none.
func readLastWrite(files vfs.FS, path string) (seen progress, err error) {
	data, err := disk.ReadFile(files, path)
	if errors.Is(err, fs.ErrNotExist) {
		return seen, nil
	}
	if size := binary.Size(seen) + crc32.Size; err == nil && len(data) >= size {
		if content, ok := cutChecksum(data[:size]); ok {
			_, err = binary.Decode(content, binary.LittleEndian, &seen)
		}
	}
	return seen, err
}

func openLastWrite(files vfs.FS, path string) (*lastWriteFile, error) {
	file, err := files.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if disk.IsFull(err) {
		return &lastWriteFile{}, nil
	}
	return &lastWriteFile{file: file}, err
}

// write stores the progress that the given function returns. If that fails, the previous content is still true.
func (m *lastWriteFile) write(now func() progress) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.file == nil {
		return
	}
	p := now()
	data := make([]byte, 0, 32)
	for _, number := range [...]uint64{p.Log, p.Batch, p.Ballot} {
		data = binary.LittleEndian.AppendUint64(data, number)
	}
	m.file.WriteAt(appendChecksum(data), 0)
}

func (m *lastWriteFile) close() (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.file != nil {
		err = m.file.Close()
	}
	m.file = nil
	return err
}

// appendChecksum returns content followed by its checksum.
func appendChecksum(content []byte) []byte {
	return binary.LittleEndian.AppendUint32(content, crc32.ChecksumIEEE(content))
}

// cutChecksum reverses appendChecksum, and reports whether the checksum is right.
func cutChecksum(data []byte) (content []byte, ok bool) {
	end := len(data) - crc32.Size
	if end <= 0 {
		return nil, false
	}
	return data[:end], binary.LittleEndian.Uint32(data[end:]) == crc32.ChecksumIEEE(data[:end])
}
