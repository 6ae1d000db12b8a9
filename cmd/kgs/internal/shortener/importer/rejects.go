package importer

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// rejects writes refused rows to the file of --rejects.
type rejects struct {
	rows    *linkfile.Rejects
	path    string
	file    *os.File
	w       *bufio.Writer
	count   int
	created bool   // this run created the file, and so may remove it
	kept    string // path of the copy of the previous content, if any
}

// createRejects opens the file early, to check that it is writable. An existing file may
// contain corrected rows, so it stays unchanged until a row is refused.
func createRejects(path string, source *linkfile.File) (*rejects, error) {
	r := &rejects{path: path, created: true}
	var err error
	r.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if errors.Is(err, fs.ErrExist) {
		r.created = false
		r.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o666) // it may be a dangling symbolic link
	}
	r.w = bufio.NewWriter(r.file)
	r.rows = source.Rejects(r.w)
	return r, err
}

func (r *rejects) add(row linkfile.Row, reason string) error {
	r.count++
	if r.count == 1 {
		if err := r.begin(); err != nil {
			return err
		}
	}
	return r.rows.Add(row, reason)
}

// begin saves the previous content.
func (r *rejects) begin() error {
	there, err := r.file.Stat()
	if err != nil {
		return err
	}
	if there.Mode().IsRegular() && there.Size() > 0 {
		return r.keepOld(there.Mode().Perm())
	}
	return nil
}

// keepOld copies the file to the first free name PATH.N, and truncates it.
func (r *rejects) keepOld(mode fs.FileMode) error {
	old, err := os.Open(r.path)
	if err != nil {
		return err
	}
	defer old.Close()

	var kept *os.File
	for n := 1; kept == nil; n++ {
		r.kept = fmt.Sprintf("%s.%d", r.path, n)
		kept, err = os.OpenFile(r.kept, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}

	_, err = io.Copy(kept, old)
	if err = errors.Join(err, kept.Close()); err != nil {
		return err
	}
	return r.file.Truncate(0)
}

// close closes the file, and removes it if this run created it and refused no row. r may be nil.
func (r *rejects) close() error {
	if r == nil {
		return nil
	}
	err := errors.Join(r.w.Flush(), r.file.Close())
	if r.count == 0 && r.created {
		err = errors.Join(err, os.Remove(r.path))
	}
	return err
}
