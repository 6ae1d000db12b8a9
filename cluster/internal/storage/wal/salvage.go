package wal

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// Remains is what Salvage has read of a log.
type Remains struct {
	ID, Batch uint64     // the log's id, and its last complete batch
	Entries   []raft.Log // those that keep has chosen, in ascending order; there may be gaps
	Last      uint64     // index of the last entry, chosen or not
	Values    map[string][]byte
	// Open means that something unreadable follows the last entry, which may have been more
	// entries.
	Open bool
	// AfterDamage has the indexes of the entries that directly follow something unreadable.
	AfterDamage []uint64

	keep func(*raft.Log) bool
}

// Salvage reads every entry of a log that has a valid checksum, even behind damage. It changes
// nothing. id is the log's id if the caller knows it, or 0.
func Salvage(files vfs.FS, dir string, id uint64, keep func(*raft.Log) bool) (*Remains, error) {
	names, err := files.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	slices.Sort(names)
	r := &Remains{Values: map[string][]byte{}, Open: true, keep: keep}
	for _, name := range names {
		if !strings.HasSuffix(name, suffix) {
			continue
		}
		data, err := disk.ReadFile(files, filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		if r.ID == 0 {
			r.ID = findID(data, id)
		}
		r.readSegment(data)
	}

	return r, nil
}

// findID returns the id of a segment, or 0 if none of its batches is complete. The first header
// may be damaged.
func findID(data []byte, hint uint64) uint64 {
	ids := []uint64{hint}
	if len(data) >= batchHead {
		ids = append(ids, order.Uint64(data))
		if second := data[min(int(order.Uint32(data[16:])), len(data)):]; len(second) >= batchHead {
			ids = append(ids, order.Uint64(second))
		}
	}

	for _, id := range ids {
		for rest := skipTo(data, id); len(rest) > 0; rest = skipTo(rest[1:], id) {
			if completeBatch(rest, id) != nil {
				return id
			}
		}
	}
	return 0
}

// skipTo returns data from the first occurrence of id on, or nil.
func skipTo(data []byte, id uint64) []byte {
	if at := bytes.Index(data, order.AppendUint64(nil, id)); at >= 0 && id != 0 {
		return data[at:]
	}
	return nil
}

// completeBatch is readBatch for a batch with any number.
func completeBatch(data []byte, id uint64) *batch {
	if len(data) < batchHead {
		return nil
	}
	b, _ := readBatch(data, id, order.Uint64(data[8:])) // after an error, its records are read one by one
	return b
}

func (r *Remains) readSegment(data []byte) {
	r.Open = r.Open || len(bytes.TrimRight(data, "\x00")) == 0 // a segment is created with a batch
	for len(data) > 0 {
		b := completeBatch(data, r.ID)
		if b == nil {
			rest := skipTo(data[1:], r.ID)
			r.readDamaged(data[:len(data)-len(rest)], len(rest) == 0)
			data = rest
			continue
		}

		number := order.Uint64(data[8:])
		r.Open, r.Batch = r.Open || number != r.Batch+1, number
		if b.truncates {
			r.truncate(b.from)
		}

		for _, at := range b.entries {
			entry, _ := decodeEntry(data[at.at:][:at.size]) // readBatch has checked it
			r.add(entry)
			r.Open = false
		}

		maps.Copy(r.Values, b.values)
		data = data[len(b.data):]
	}
}

// readDamaged reads the entries of a damaged batch, as far as the sizes of its records lead. At
// the end of a segment, zeros are no damage.
func (r *Remains) readDamaged(data []byte, atEnd bool) {
	if atEnd && len(bytes.TrimRight(data, "\x00")) == 0 {
		return
	}

	r.Open = true
	for rest := data[min(batchHead, len(data)):]; len(rest) >= recordHead; {
		size := uint64(order.Uint32(rest))
		if size < recordHead || size > uint64(len(rest)) {
			return
		}
		if entry, err := decodeEntry(rest[:size]); err == nil {
			r.add(entry)
		}
		rest = rest[size:]
	}
}

// add adds an entry. It replaces those from its index on, because the record that says so may
// be lost.
func (r *Remains) add(entry raft.Log) {
	r.truncate(entry.Index)
	r.Last = entry.Index
	if r.Open {
		r.AfterDamage = append(r.AfterDamage, entry.Index)
	}

	if r.keep(&entry) {
		entry.Data, entry.Extensions = bytes.Clone(entry.Data), bytes.Clone(entry.Extensions) // or they retain the segment
		r.Entries = append(r.Entries, entry)
	}
}

func (r *Remains) truncate(from uint64) {
	for len(r.Entries) > 0 && r.Entries[len(r.Entries)-1].Index >= from {
		r.Entries = r.Entries[:len(r.Entries)-1]
	}
	r.Last = min(r.Last, max(from, 1)-1)
}
