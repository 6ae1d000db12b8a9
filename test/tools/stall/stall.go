//go:build linux

package main

import (
	"slices"
	"syscall"
	"time"
)

// stall stops the victims, calls wait, and continues them. Parents must precede their children.
//
// Tests freeze their descendants with SIGSTOP too, and such a process must stay frozen. stall recognizes it:
//
//   - If the test froze it before the stall, the process is stopped already, or SIGSTOP is pending.
//   - If the test froze it during the stall, SIGSTOP is pending, because a stopped process takes no signals.
//   - If the test continued it during the stall and then froze it, the process has run.
//
// A test could send its signal between such a check and our signal, so the victims' ancestors are stopped meanwhile.
func stall(victims []*process, wait func()) {
	var ancestors []*process
	for p := victims[0].parent; p != nil; p = p.parent {
		ancestors = append(ancestors, p)
	}
	slices.Reverse(ancestors)

	held, all := stopEach(ancestors)
	var stopped []*process
	if all {
		stopped, _ = stopEach(victims)
	}
	resumeEach(held)

	wait()

	held, _ = stopEach(ancestors)
	resumeEach(stopped)
	resumeEach(held)
}

// stopEach returns the processes that it has stopped, and whether those are all. It leaves the descendants of a
// process alone if that process may still send signals.
func stopEach(processes []*process) (stopped []*process, all bool) {
	var skipped []*process
	for _, p := range processes {
		if !slices.Contains(skipped, p.parent) && p.stop() {
			stopped = append(stopped, p)
		} else {
			skipped = append(skipped, p)
		}
	}
	return stopped, len(skipped) == 0
}

// resumeEach continues children before their parents.
func resumeEach(stopped []*process) {
	for _, p := range slices.Backward(stopped) {
		p.resume()
	}
}

// stopTimeout bounds the wait for a process to stop. A thread that waits for the disk stops only afterwards.
const stopTimeout = time.Second

// stop reports whether it has stopped p. It skips a traced process, whose state does not show whether a test has
// frozen it. Such a process stalls when its tracer does.
func (p *process) stop() bool {
	before, err := readStatus(p.pid)
	if err != nil || before.isStopped || before.stopIsPending || before.isTraced {
		return false
	}
	if p.handle.Signal(syscall.SIGSTOP) != nil {
		return false
	}

	for deadline := time.Now().Add(stopTimeout); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if !allThreadsStopped(p.pid) {
			continue
		}
		awaitOffCPU(p.pid)
		after, err := readStatus(p.pid)
		if err != nil || after.hasExited {
			return false
		}
		p.switches = after.switches
		return true
	}
	p.handle.Signal(syscall.SIGCONT)
	return false
}

// resume continues p, unless a test has frozen it since stop.
func (p *process) resume() {
	now, err := readStatus(p.pid)
	if err != nil || now.stopIsPending {
		return
	}
	// A tracer that attaches wakes the process for a moment, but does not continue it.
	if now.isTraced || (now.isStopped && now.switches == p.switches) {
		p.handle.Signal(syscall.SIGCONT)
	}
}
