package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// openStream opens path if it is a device, a pipe or this command's stdout, which a rename would replace. It
// returns nil if path is a regular file or does not exist.
func (s *session) openStream(path string) (*os.File, error) {
	there, err := os.Stat(path)
	switch {
	case isS3(path), errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case there.IsDir():
		return nil, fmt.Errorf("%s is a directory", path)
	}
	if stdout, ok := s.out.w.(*os.File); ok && there.Mode()&fs.ModeCharDevice == 0 {
		if own, err := stdout.Stat(); err == nil && os.SameFile(own, there) { // such as /dev/stdout
			s.out.w = s.cmd.ErrOrStderr()
			return stdout, nil
		}
	}
	if there.Mode().IsRegular() {
		return nil, nil
	}
	return os.OpenFile(path, os.O_WRONLY, 0)
}

var errVerified = errors.New("the backup has ended")

// streamSnapshot is writeSnapshot for a file that cannot be read back. It verifies the backup while it is
// written, and closes the file only if the backup is sound.
func streamSnapshot(path string, to io.WriteCloser, write func(io.Writer) error) (snapshotInfo, error) {
	saved := &savedFile{file: to}
	sent, copied := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := write(io.MultiWriter(saved, copied))
		copied.CloseWithError(err)
		written <- err
	}()
	info, damage := verifySnapshot(path, sent, 0)
	sent.CloseWithError(errVerified)
	err := <-written
	switch {
	case saved.err != nil:
		return snapshotInfo{}, local(saved.err)
	case err != nil && !errors.Is(err, errVerified):
		return snapshotInfo{}, err
	case damage != nil:
		return snapshotInfo{}, fmt.Errorf("the received backup is damaged: %w", damage)
	}
	info.Bytes = saved.size
	return info, local(to.Close())
}
