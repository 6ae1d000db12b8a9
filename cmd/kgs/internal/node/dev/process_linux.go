package dev

import (
	"os/exec"
	"runtime"
	"syscall"
)

// lockToParent sets up cmd so that the child process stops when this process dies, even of SIGKILL. It also keeps
// the terminal's Ctrl-C from reaching the child, because this process handles Ctrl-C.
//
// Call lockToParent in the goroutine that starts the child, and call release after the child has exited. Until
// then, the goroutine is locked to its OS thread, because Linux signals the child (Pdeathsig) as soon as the
// thread that started the child exits.
func lockToParent(cmd *exec.Cmd) (release func()) {
	runtime.LockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	return runtime.UnlockOSThread
}
