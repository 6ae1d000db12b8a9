package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/bucket"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// store is a directory or bucket for backups. Several nodes may share it.
type store interface {
	List(context.Context) ([]bucket.File, error)
	// Write stores a complete and verified backup, or nothing. Meanwhile List shows a recently
	// modified file .NAME*.part, which tells other nodes not to start a backup.
	Write(ctx context.Context, name string, write func(io.Writer) error) (fileInfo, error)
	// Remove succeeds if the file does not exist: another node may have removed it.
	Remove(ctx context.Context, name string) error
}

// openStore returns the store at a path or an s3:// location. It does not access it.
func (f *s3Flags) openStore(location string) (store, error) {
	switch {
	case isS3(location):
		dir, err := f.openDir(location)
		return bucketStore{dir}, err
	case location == stdio:
		return nil, errors.New("want a directory or s3://BUCKET/PATH, not -")
	}
	return dirStore(location), checkLocation(location)
}

// dirStore is a local directory.
type dirStore string

func (d dirStore) List(context.Context) (files []bucket.File, err error) {
	entries, err := os.ReadDir(string(d))
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && !info.IsDir() {
			files = append(files, bucket.File{Name: info.Name(), Size: info.Size(), Modified: info.ModTime()})
		}
	}
	return files, err
}

func (d dirStore) Write(_ context.Context, name string, write func(io.Writer) error) (fileInfo, error) {
	if err := makeDir(filepath.Clean(string(d)), syncDir); err != nil {
		return fileInfo{}, err
	}
	return writeToFile(filepath.Join(string(d), name), write)
}

// makeDir creates a directory and its missing parents. It syncs the parent of each, because a
// power failure could otherwise lose the directory with the backups in it.
func makeDir(dir string, syncDir func(string) error) error {
	parent := filepath.Dir(dir)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := makeDir(parent, syncDir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil { // another node may just have created it
		return err
	}
	return syncDir(parent)
}

func (d dirStore) Remove(_ context.Context, name string) error {
	if err := os.Remove(filepath.Join(string(d), name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// bucketStore is a directory in S3-compatible storage.
type bucketStore struct{ *bucket.Dir }

// markerOf returns the name of the empty file that stands for a backup during its upload.
func markerOf(name string) string { return "." + name + partSuffix }

// Write maintains a marker, because a listing does not show uploads in progress.
func (b bucketStore) Write(ctx context.Context, name string, write func(io.Writer) error) (fileInfo, error) {
	marker := markerOf(name)
	defer func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer cancel()
		_ = b.Remove(last, marker) // the scheduler removes it again, and reports a failure
	}()

	if err := b.Touch(ctx, marker); err != nil {
		return fileInfo{}, err
	}

	var touching sync.WaitGroup
	defer touching.Wait()

	uploading, done := context.WithCancel(ctx)
	defer done()

	touching.Go(func() {
		for cancelable.Sleep(uploading, checkInterval) {
			_ = b.Touch(uploading, marker) // at worst, another node writes an extra backup
		}
	})
	return writeToBucket(ctx, b.Dir, name, write)
}
