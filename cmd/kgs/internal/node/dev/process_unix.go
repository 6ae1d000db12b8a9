//go:build unix && !linux

package dev

import (
	"os/exec"
	"syscall"
)

// lockToParent protects a child from the terminal's Ctrl-C, which the parent handles. Only
// Linux can end a child when its parent is killed. Elsewhere the nodes keep running; their pids
// are in DIR/nI/kgs.pid.
func lockToParent(cmd *exec.Cmd) (release func()) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return func() {}
}
