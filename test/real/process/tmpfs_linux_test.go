package process

import "syscall"

func mountTmpfs(dir, size string) error {
	return syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size)
}

func resizeTmpfs(dir, size string) error {
	return syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size="+size)
}

// unmountTmpfs does not wait, because a child of another test has our open files until its exec.
func unmountTmpfs(dir string) error { return syscall.Unmount(dir, syscall.MNT_DETACH) }
