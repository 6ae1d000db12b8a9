// Package nodedir manages the permissions and the owner of the files in a node's data directory, and the
// node's pid file. Package cluster is responsible for the node's data in those files.
package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// identityFile is in the data directory of every node that was ever started.
const identityFile = "node.json"

// nodeFiles are what a node creates in its data directory.
var nodeFiles = []string{identityFile, "history.json", "rejoin.json", "LOCK", "ballast", "raft", "snapshots", "state", pidFile, AdminTokenFile}

// MakePrivate removes other users' access to a node's files in dataDir, including files that older releases wrote. The
// files contain all links, and the secrets from which keys are derived. MakePrivate leaves everything else in dataDir
// alone, because the operator may have named the wrong directory.
func MakePrivate(dataDir string) error {
	createPrivately()
	if !HasNode(dataDir) {
		return nil
	}

	for _, name := range nodeFiles {
		path := filepath.Join(dataDir, name)
		info, err := os.Lstat(path)
		if err != nil || info.Mode().Perm()&0o077 == 0 || !info.IsDir() && !info.Mode().IsRegular() {
			continue
		}
		if err := os.Chmod(path, info.Mode().Perm()&^0o077); err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
	}

	return nil
}

// HasNode reports whether a node was started in the directory before.
func HasNode(dataDir string) bool {
	_, err := os.Lstat(filepath.Join(dataDir, identityFile))
	return err == nil
}

// AdminTokenFile contains the admin token that a node has created.
const AdminTokenFile = "admin.token"

const pidFile = "kgs.pid"

// WritePID writes the pid of this process to its data directory, which must be locked. After a
// crash the file remains.
func WritePID(dir *os.Root) error {
	const tmp = pidFile + ".tmp"
	if err := dir.WriteFile(tmp, fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
		return err
	}
	return dir.Rename(tmp, pidFile) // so that readers never see a partial file
}

// RemovePID deletes the file at a clean exit.
func RemovePID(dir *os.Root) error {
	if err := dir.Remove(pidFile); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// FillIn puts dir into the commands that err advises, so that they run as printed. FillIn returns
// nil for nil.
func FillIn(err error, dir string) error {
	if err == nil || dir == "" {
		return err
	}
	return display.Reword(err, shelltext.FillDataDir(err.Error(), dir))
}
