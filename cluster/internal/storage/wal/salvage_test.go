package wal

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// Whichever byte or segment is damaged, Salvage returns only true entries, and what is missing shows: as a gap, as
// Open, or in the number of the last batch. One byte costs at most one batch.
func TestSalvage(t *testing.T) {
	const last = 12
	files := vfs.NewMem()
	entry := func(index uint64) *raft.Log {
		return &raft.Log{Index: index, Term: 2, Data: fmt.Append(nil, "entry ", index)}
	}
	err := files.MkdirAll("log", 0o700)
	l, opened := OpenSized(files, "log", 300)
	if err := errors.Join(err, opened); err != nil {
		t.Fatal(err)
	}
	for index := uint64(1); index < last; index += 2 {
		err = errors.Join(err, l.StoreLogs([]*raft.Log{entry(index), entry(index + 1)}))
	}
	_, batch := l.Progress()
	names, listed := files.List("log")
	if err := errors.Join(err, listed, l.Close()); err != nil || len(names) < 2 {
		t.Fatalf("got %q, %v; want at least 2 names and no error", names, err)
	}
	check := func(damage string, mayLose int) {
		t.Helper()
		r, err := Salvage(files, "log", 0, func(*raft.Log) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		wrong := slices.ContainsFunc(r.Entries, func(e raft.Log) bool {
			return !bytes.Equal(e.Data, entry(e.Index).Data)
		})
		if wrong ||
			len(r.Entries) < last-mayLose ||
			r.Last < last && !r.Open && r.Batch == batch ||
			mayLose == 0 && r.Open {
			t.Fatalf("%s: got %+v, want intact entries up to %d, with at most %d lost",
				damage, r, last, mayLose)
		}
	}
	check("none", 0)
	for _, name := range names {
		path := "log/" + name
		sound, err := disk.ReadFile(files, path)
		for at := range sound {
			damaged := bytes.Clone(sound)
			damaged[at] ^= 0x10
			err = errors.Join(err, disk.ReplaceFile(files, path, damaged))
			check(fmt.Sprintf("byte %d of %s", at, name), 2)
		}
		err = errors.Join(err, files.Remove(path))
		check(name+" is lost", 8)
		if err := errors.Join(err, disk.ReplaceFile(files, path, sound)); err != nil {
			t.Fatal(err)
		}
	}
}
