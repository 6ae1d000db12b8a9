package chaos

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// noTamper returns the reason why the system calls of a process cannot be modified, or "".
func noTamper(r *run) string {
	if _, err := exec.LookPath("strace"); err != nil {
		return "strace is not installed"
	}
	subject := exec.Command("sleep", "10")
	if err := subject.Start(); err != nil {
		return err.Error()
	}
	defer func() {
		subject.Process.Kill()
		subject.Wait()
	}()
	detach, err := tamper(subject.Process.Pid, "delay_enter=1", filepath.Join(r.cluster.Dir, "strace.try"))
	if err != nil {
		return err.Error()
	}
	detach()
	return ""
}

// attachWithin is the maximum time for strace to attach to a process.
const attachWithin = 10 * time.Second

// tamper modifies every sync of a process until detach is called. inject has the
// syntax of strace's -e inject.
func tamper(pid int, inject, log string) (detach func(), err error) {
	strace := exec.Command("strace", "-f", "-q", "-o", log, "-p", fmt.Sprint(pid),
		"-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:"+inject)
	said := &proc.Output{}
	strace.Stderr = said
	if err := strace.Start(); err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	go func() {
		strace.Wait()
		close(ended)
	}()
	detach = func() {
		strace.Process.Signal(syscall.SIGTERM)
		select {
		case <-ended:
		case <-time.After(time.Second): // strace waits for the end of a delay; killing it detaches, too
			strace.Process.Kill()
			<-ended
		}
	}
	for overdue := time.After(attachWithin); !allTraced(pid); {
		select {
		case <-ended:
			return nil, fmt.Errorf("strace: %s", strings.TrimSpace(said.String()))
		case <-overdue:
			detach()
			return nil, errors.New("strace could not attach to the process")
		case <-time.After(5 * time.Millisecond):
		}
	}
	return detach, nil
}

// allTraced reports whether every thread of a process has a tracer.
func allTraced(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	for _, file := range threads {
		if status, err := os.ReadFile(file); err == nil && strings.Contains(string(status), "\nTracerPid:\t0\n") {
			return false
		}
	}
	return len(threads) > 0
}
