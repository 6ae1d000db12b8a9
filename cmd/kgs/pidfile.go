package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

const pidFile = "kgs.pid"

// writePID writes the pid of this process to its data directory, which must be locked. After a crash the
// file remains.
func writePID(dir *os.Root) error {
	const tmp = pidFile + ".tmp"
	if err := dir.WriteFile(tmp, fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
		return err
	}
	return dir.Rename(tmp, pidFile) // so that readers never see a partial file
}

// removePID deletes the file at a clean exit.
func removePID(dir *os.Root) error {
	if err := dir.Remove(pidFile); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
