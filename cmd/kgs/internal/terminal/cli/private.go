package cli

import (
	"fmt"
	"os"
	"runtime"

	"github.com/spf13/cobra"
)

// KeepOutputPrivate is for a command that prints a secret. If stdout is a file, it gives the file mode 600,
// because the shell creates files that all users can read. Call it before the secret exists.
func KeepOutputPrivate(cmd *cobra.Command) error {
	file, mode := sharedOutput(cmd)
	if file == nil {
		return nil
	}

	// Only its owner can change the mode of a file. That user may have shared it with a group on purpose.
	if err := file.Chmod(0o600); err != nil && mode&0o004 != 0 {
		return Local(fmt.Errorf("all users could read the secret: %w; write it to a file of your own, or to a pipe", err))
	}
	return nil
}

// TryToKeepOutputPrivate is KeepOutputPrivate for the result of a request that has succeeded, and must be reported
// in any case. It only warns.
func TryToKeepOutputPrivate(cmd *cobra.Command) {
	if err := KeepOutputPrivate(cmd); err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %v\n", err)
	}
}

// IsOutputStuckPublic reports whether KeepOutputPrivate would fail. It leaves the mode of the file as it is.
func IsOutputStuckPublic(cmd *cobra.Command) bool {
	file, mode := sharedOutput(cmd)
	return file != nil && mode&0o004 != 0 && file.Chmod(mode) != nil
}

// sharedOutput returns stdout and its mode if it is a file to which other users have access, and otherwise nil.
func sharedOutput(cmd *cobra.Command) (*os.File, os.FileMode) {
	file, ok := cmd.OutOrStdout().(*os.File)
	if !ok || runtime.GOOS == "windows" { // there, a file inherits the rights of its folder
		return nil, 0
	}

	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 == 0 {
		return nil, 0
	}
	return file, info.Mode()
}
