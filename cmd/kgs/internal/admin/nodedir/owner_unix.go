//go:build unix

package nodedir

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// CheckSystem returns an error if a node cannot run on this operating system.
func CheckSystem() error { return nil }

// createPrivately hides the files that this process creates from other users.
func createPrivately() { syscall.Umask(0o077) }

// repairFiles matches what a repair creates there. The node completes one that was interrupted.
var repairFiles = regexp.MustCompile(`^(repair\.(tmp|ready)|damaged-\d+)$`)

// RestoreOwner gives the files that root has created in a data directory to the user who runs
// the node. Otherwise the node could not open them after 'sudo kgs cluster recover'.
func RestoreOwner(dataDir string) error {
	// The state shows that this is a data directory even if the node's identity is lost.
	_, err := os.Lstat(filepath.Join(dataDir, "state", "CURRENT-STATE"))
	hasState := err == nil
	if os.Geteuid() != 0 || !HasNode(dataDir) && !hasState {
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
		if top, _, _ := strings.Cut(path, "/"); err != nil ||
			!slices.Contains(nodeFiles, top) && !repairFiles.MatchString(top) ||
			info.Sys().(*syscall.Stat_t).Uid != 0 {
			return err
		}
		return root.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

// nodeOwner returns the owner of the node's files, or nil if that is root. The data directory
// itself may be root's mount point, and root has just created the state if it was lost.
func nodeOwner(dataDir *os.Root) *syscall.Stat_t {
	for _, name := range []string{"state", "LOCK"} {
		if info, err := dataDir.Stat(name); err == nil && info.Sys().(*syscall.Stat_t).Uid != 0 {
			return info.Sys().(*syscall.Stat_t)
		}
	}
	return nil
}
