//go:build unix && !linux

package dev

import (
	"os/exec"
	"syscall"
)

// lockToParent sets up cmd so that the terminal's Ctrl-C does not reach the child process, because this process handles
// Ctrl-C.
//
// Only Linux can also stop a child when its parent is killed. On other systems the nodes then keep running. Their pids
// are in files such as DIR/n1/kgs.pid.
func lockToParent(cmd *exec.Cmd) (release func()) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return func() {}
}
