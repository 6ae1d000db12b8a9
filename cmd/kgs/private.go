package main

import (
	"errors"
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
var nodeFiles = []string{identityFile, "history.json", "rejoin.json", "LOCK", "ballast", "raft", "snapshots", "state", pidFile, adminTokenFile}

// repairFiles matches what a repair creates there. The node completes one that was interrupted.
var repairFiles = regexp.MustCompile(`^(repair\.(tmp|ready)|damaged-\d+)$`)

// keepPrivate hides a node's files from other users, including the files of earlier versions. They contain
// all links, and the secrets from which keys are derived.
// It changes nothing else, since the operator may have named the wrong directory.
func keepPrivate(dataDir string) error {
	syscall.Umask(0o077)
	if !hasNode(dataDir) {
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

// keepOwner gives the files that root has created in a data directory to the user who runs the node.
// Otherwise the node could not open them after 'sudo kgs cluster recover'.
func keepOwner(dataDir string) error {
	_, noState := os.Lstat(filepath.Join(dataDir, "state", "CURRENT-STATE")) // the identity may be lost
	if os.Geteuid() != 0 || !hasNode(dataDir) && noState != nil {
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

// hasNode reports whether a node was started in the directory before.
func hasNode(dataDir string) bool {
	_, err := os.Lstat(filepath.Join(dataDir, identityFile))
	return err == nil
}
