package dev

import (
	"os/exec"
	"runtime"
	"syscall"
)

// lockToParent makes a child end with this process, even if this process gets a SIGKILL, and
// protects the child from the terminal's Ctrl-C, which the parent handles. Call it in the
// goroutine that starts the child, and call release when the child has ended. The kernel sends
// Pdeathsig when the thread that started the child ends, so the goroutine must keep its thread.
func lockToParent(cmd *exec.Cmd) (release func()) {
	runtime.LockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	return runtime.UnlockOSThread
}
