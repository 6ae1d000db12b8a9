// Package nodedir looks after a node's data directory from the outside: the permissions and the owner of its files,
// and the pid file. Package cluster owns their content.
package nodedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// identityFile is in the data directory of every node that was ever started.
const identityFile = "node.json"

// nodeFiles are what a node creates in its data directory.
var nodeFiles = []string{identityFile, "history.json", "rejoin.json", "LOCK", "ballast", "raft", "snapshots", "state", pidFile, AdminTokenFile}

// repairFiles matches what a repair creates there. The node completes one that was interrupted.
var repairFiles = regexp.MustCompile(`^(repair\.(tmp|ready)|damaged-\d+)$`)

// MakePrivate hides a node's files from other users, including the files of earlier versions. They contain
// all links, and the secrets from which keys are derived.
// It changes nothing else, since the operator may have named the wrong directory.
func MakePrivate(dataDir string) error {
	syscall.Umask(0o077)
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

// RestoreOwner gives the files that root has created in a data directory to the user who runs the node.
// Otherwise the node could not open them after 'sudo kgs cluster recover'.
func RestoreOwner(dataDir string) error {
	_, noState := os.Lstat(filepath.Join(dataDir, "state", "CURRENT-STATE")) // the identity may be lost
	if os.Geteuid() != 0 || !HasNode(dataDir) && noState != nil {
		return nil
	}
	root, err := os.OpenRoot(dataDir) // symbolic links must not lead outside
	if err != nil {
		return err
	}
	defer root.Close()
	owner := nodeOwner(root)
	if owner == nil {
		return nil
	}
	return fs.WalkDir(root.FS(), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		info, err := entry.Info()
		if top, _, _ := strings.Cut(path, "/"); err != nil || !slices.Contains(nodeFiles, top) && !repairFiles.MatchString(top) || info.Sys().(*syscall.Stat_t).Uid != 0 {
			return err
		}
		return root.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

// nodeOwner returns the owner of the node's files, or nil if that is root. The data directory itself may be root's
// mount point, and root has just created the state if it was lost.
func nodeOwner(dataDir *os.Root) *syscall.Stat_t {
	for _, name := range []string{"state", "LOCK"} {
		if info, err := dataDir.Stat(name); err == nil && info.Sys().(*syscall.Stat_t).Uid != 0 {
			return info.Sys().(*syscall.Stat_t)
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

// NodeID returns the id of the node that the directory belongs to, or "" if it cannot be read.
func NodeID(dataDir string) string {
	var identity struct{ Node string }
	data, err := os.ReadFile(filepath.Join(dataDir, identityFile))
	if err != nil || json.Unmarshal(data, &identity) != nil {
		return ""
	}
	return identity.Node
}

const pidFile = "kgs.pid"

// WritePID writes the pid of this process to its data directory, which must be locked. After a crash the
// file remains.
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
