package disk

import (
	"errors"
	"fmt"
	"syscall"
)

// Advise adds the cause and the cure to an error of the operating system from opening a data
// directory. It returns any other error as it is.
func Advise(err error) error {
	errno, _ := errors.AsType[syscall.Errno](err)

	switch {
	case isUnsupported(err):
		return fmt.Errorf("%w; the file system of the data directory cannot sync, lock or map files, "+
			"as on a shared folder or NFS without locks: put the data directory on a local disk", err)
	case errno == syscall.EROFS:
		return fmt.Errorf("%w; mount the volume read-write; if it was, look for disk errors in the kernel's log", err)
	case errno == syscall.EIO, errno == syscall.ESTALE:
		return fmt.Errorf("%w; the disk or the mount of the data directory fails: see the kernel's log", err)
	case errno == syscall.EACCES:
		return fmt.Errorf("%w; the user that runs kgs must own the data directory and all files in it", err)
	case errno == syscall.EMFILE:
		return fmt.Errorf("%w; raise the limit, with ulimit -n or systemd's LimitNOFILE", err)
	}
	return err
}

// isUnsupported reports whether err is how a file system refuses an operation that it lacks.
func isUnsupported(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return errno == syscall.EINVAL || errno == syscall.ENOLCK || errno == syscall.ENODEV || errno.Is(errors.ErrUnsupported)
}
