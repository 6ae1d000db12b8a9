package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// identityFile is in the data directory of every node that was ever started.
const identityFile = "node.json"

// nodeFiles are what a node creates in its data directory.
var nodeFiles = []string{identityFile, "history.json", "rejoin.json", "LOCK", "ballast", "raft", "snapshots", "state", pidFile, adminTokenFile}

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
	info, err := root.Stat("state") // the data directory itself may be root's mount point
	if err != nil {
		return nil // a node without a state could not be opened either
	}
	owner := info.Sys().(*syscall.Stat_t)
	if owner.Uid == 0 {
		return nil
	}
	return fs.WalkDir(root.FS(), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		info, err := entry.Info()
		if top, _, _ := strings.Cut(path, "/"); err != nil || !slices.Contains(nodeFiles, top) || info.Sys().(*syscall.Stat_t).Uid != 0 {
			return err
		}
		return root.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

// hasNode reports whether a node was started in the directory before.
func hasNode(dataDir string) bool {
	_, err := os.Lstat(filepath.Join(dataDir, identityFile))
	return err == nil
}
