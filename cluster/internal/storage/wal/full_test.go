package wal

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// limitedFS has no space beyond the limit of a file, and may have no file descriptors for directories.
type limitedFS struct {
	vfs.FS
	limit     int64
	exhausted bool
}

func (f *limitedFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.OpenReadWrite(name, c, o...)
	return limitedFile{file, f}, err
}

func (f *limitedFS) OpenDir(name string) (vfs.File, error) {
	if f.exhausted {
		return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.EMFILE}
	}
	return f.FS.OpenDir(name)
}

type limitedFile struct {
	vfs.File
	fs *limitedFS
}

func (f limitedFile) WriteAt(p []byte, at int64) (int, error) {
	if room := f.fs.limit - at; room < int64(len(p)) {
		n, err := f.File.WriteAt(p[:max(room, 0)], at)
		return n, errors.Join(err, syscall.ENOSPC)
	}
	return f.File.WriteAt(p, at)
}

// On a full disk, the file still takes what fits into it: a compaction, which frees space, and votes.
func TestFullDisk(t *testing.T) {
	files := &limitedFS{FS: vfs.NewMem(), limit: 100 << 10}
	l := newLog(t, files)
	if err := l.StoreLogs(run(1, 20, 1)); err != nil {
		t.Fatal(err)
	}
	if err := l.StoreLog(entry(21, 1, 200<<10)); !disk.IsFull(err) {
		t.Fatalf("StoreLog = %v, want the error of a full disk", err)
	}
	if err := errors.Join(l.DeleteRange(1, 10), l.SetUint64([]byte("vote"), 7)); err != nil {
		t.Error(err)
	}
	want := "11@1 12@1 13@1 14@1 15@1 16@1 17@1 18@1 19@1 20@1 "
	if got := contents(t, l); got != want {
		t.Errorf("the log is %q, want %q", got, want)
	}
}

// If a directory cannot be opened, nothing is lost, and the next write succeeds.
func TestNoFileDescriptors(t *testing.T) {
	defer func(size int64) { segmentSize = size }(segmentSize)
	segmentSize = 1
	files := &limitedFS{FS: vfs.NewMem(), limit: 1 << 30}
	l := newLog(t, files)
	files.exhausted = true
	if err := l.StoreLog(entry(1, 1, 1)); !errors.Is(err, syscall.EMFILE) {
		t.Fatalf("got %v, want syscall.EMFILE", err)
	}
	files.exhausted = false
	if err := l.StoreLogs(run(1, 2, 1)); err != nil {
		t.Fatal(err)
	}
	files.exhausted = true
	if err := l.DeleteRange(1, 1); !errors.Is(err, syscall.EMFILE) {
		t.Fatalf("got %v, want syscall.EMFILE", err)
	}
	files.exhausted = false
	if err := errors.Join(l.StoreLogs(run(3, 4, 1)), l.DeleteRange(2, 3)); err != nil {
		t.Fatal(err)
	}
	if got := contents(t, l); got != "4@1 " {
		t.Errorf(`the log is %q, want "4@1 "`, got)
	}
}
