package main

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// snapshotInfo describes a backup file.
type snapshotInfo struct {
	File      string             `json:"file"`
	Bytes     int64              `json:"bytes"`
	SHA256    string             `json:"sha256,omitempty"` // only if the file was verified
	ClusterID string             `json:"cluster_id"`
	Index     uint64             `json:"index"`
	Term      uint64             `json:"term"`
	Time      time.Time          `json:"time"`
	Links     uint64             `json:"links"`
	Keyspaces []snapshotKeyspace `json:"keyspaces"`
	Costs     []floorCost        `json:"costs,omitempty"` // only with --floor
}

type snapshotKeyspace struct {
	Name          string `json:"name"`
	Length        uint32 `json:"length"`
	HighWaterMark uint64 `json:"high_water_mark"`
	Used          uint64 `json:"used"`
}

func newSnapshotInfo(path string, size int64, h *cluster.BackupHeader) snapshotInfo {
	info := snapshotInfo{
		File: path, Bytes: size, ClusterID: h.ClusterId, Index: h.Index, Term: h.Term,
		Time: time.UnixMilli(h.Time).UTC(), Links: h.Links, Keyspaces: []snapshotKeyspace{},
	}
	for _, k := range h.Keyspaces {
		info.Keyspaces = append(info.Keyspaces, snapshotKeyspace{k.Name, k.Length, k.HighWaterMark, k.Used})
	}
	return info
}

func (s *session) printSnapshot(info snapshotInfo) error {
	return s.out.print(info, func(t *table) {
		t.row("file", fmt.Sprintf("%s, %d bytes", info.File, info.Bytes))
		if info.SHA256 != "" {
			t.row("sha256", info.SHA256)
		}
		t.row("cluster", info.ClusterID)
		t.row("log index", fmt.Sprintf("%d, term %d", info.Index, info.Term))
		t.row("time", when(info.Time))
		t.row("links", info.Links)
		for _, k := range info.Keyspaces {
			t.row("key space", fmt.Sprintf("%s: length %d, %d keys used, generated up to position %d", k.Name, k.Length, k.Used, k.HighWaterMark))
		}
		costRows(t, info.Costs)
	})
}

func openSnapshot(path string) (*os.File, int64, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	stat, err := file.Stat()
	if err == nil && !stat.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", path)
	}
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, stat.Size(), nil
}

// sourceReader remembers its own error, so that a broken download is not reported as a damaged backup.
type sourceReader struct {
	io.Reader
	err error
}

func (r *sourceReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// verifySnapshot reads the whole file. path is only used as its name.
func verifySnapshot(path string, file io.Reader, size int64) (snapshotInfo, error) {
	backup, err := cluster.VerifyBackup(bufio.NewReaderSize(file, 1<<20))
	if err != nil {
		return snapshotInfo{}, fmt.Errorf("%s: %w", path, err)
	}
	info := newSnapshotInfo(path, size, backup.Header)
	info.SHA256 = hex.EncodeToString(backup.SHA256[:])
	return info, nil
}

// saveSnapshot writes a backup of the cluster to path.
func (s *session) saveSnapshot(ctx context.Context, s3 *s3Flags, path string) error {
	stream, err := s.openStream(path)
	if err != nil {
		return local(err)
	}
	bar := newProgress(s.cmd.ErrOrStderr(), -1)
	write := func(w io.Writer) error {
		defer bar.clear()
		return s.Backup(ctx, &shownWriter{Writer: w, bar: bar})
	}
	var info snapshotInfo
	switch {
	case isS3(path):
		dir, name, invalid := s3.openFile(path)
		if invalid != nil {
			return local(invalid)
		}
		info, err = uploadSnapshot(ctx, dir, name, write)
	case stream != nil:
		defer stream.Close()
		info, err = streamSnapshot(path, stream, write)
	default:
		info, err = writeSnapshot(path, write)
	}
	if err != nil {
		return err
	}
	return s.printSnapshot(info)
}

// shownWriter shows the progress of a backup.
type shownWriter struct {
	io.Writer
	bar  progress
	size int64
}

func (w *shownWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.size += int64(n)
	w.bar.at(w.size, fmt.Sprintf("%d MB", w.size/1e6))
	return n, err
}

const partSuffix = ".part"

// writeSnapshot writes a temporary file next to path, verifies it and renames it, so that path never contains
// a partial backup. Only the owner can read the file. Errors that do not come from write are localErrors.
func writeSnapshot(path string, write func(io.Writer) error) (snapshotInfo, error) {
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*"+partSuffix)
	if err != nil {
		return snapshotInfo{}, local(err)
	}
	defer os.Remove(temp.Name()) // does nothing after the rename
	defer temp.Close()
	saved := &savedFile{file: temp}
	err = write(saved)
	if saved.err != nil {
		return snapshotInfo{}, local(saved.err)
	}
	if err != nil {
		return snapshotInfo{}, err
	}
	if _, err := temp.Seek(0, io.SeekStart); err != nil {
		return snapshotInfo{}, local(err)
	}
	info, err := verifySnapshot(path, temp, saved.size)
	if err != nil {
		return snapshotInfo{}, fmt.Errorf("the received backup is damaged: %w", err)
	}
	if err := temp.Sync(); err != nil {
		return snapshotInfo{}, local(err)
	}
	if err := os.Rename(temp.Name(), path); err != nil {
		return snapshotInfo{}, local(err)
	}
	return info, local(syncDir(filepath.Dir(path)))
}

// savedFile counts the bytes and remembers its own errors, to tell them from those of the server.
type savedFile struct {
	file io.Writer
	size int64
	err  error
}

func (f *savedFile) Write(p []byte) (n int, err error) {
	n, f.err = f.file.Write(p)
	f.size += int64(n)
	return n, f.err
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
