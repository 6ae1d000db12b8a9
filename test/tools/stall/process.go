//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// process is the program under test, or one of its descendants.
type process struct {
	pid      int
	name     string
	parent   *process    // nil for the program itself
	handle   *os.Process // keeps signals from reaching a stranger that has got the same pid
	switches string      // status.switches when we stopped the process
}

func (p *process) String() string { return fmt.Sprintf("%s (%d)", p.name, p.pid) }

// compilers are started by tests that build programs. To stall them would only waste time.
var compilers = []string{"go", "compile", "asm", "link"}

// readTree returns root, which must be a child of this process, and its descendants. Parents precede their children.
func readTree(root int) []*process {
	children := map[int][]int{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			if s, err := readStatus(pid); err == nil {
				children[s.parent] = append(children[s.parent], pid)
			}
		}
	}

	var tree []*process
	var add func(pid, parentPID int, parent *process)
	add = func(pid, parentPID int, parent *process) {
		handle, err := os.FindProcess(pid)
		if err != nil {
			return
		}
		s, err := readStatus(pid) // again, because only now the handle pins the process
		if err != nil || s.parent != parentPID || s.hasExited || slices.Contains(compilers, s.name) {
			handle.Release()
			return
		}
		p := &process{pid: pid, name: s.name, parent: parent, handle: handle}
		tree = append(tree, p)
		for _, child := range children[pid] {
			add(child, pid, p)
		}
	}
	add(root, os.Getpid(), nil)
	return tree
}

// status is what /proc/PID/status says about a process or a thread. See proc_pid_status(5).
type status struct {
	name          string
	parent        int
	isStopped     bool
	hasExited     bool
	isTraced      bool
	stopIsPending bool
	switches      string // how often the thread has left the CPU to wait
}

func readStatus(pid int) (status, error) { return parseStatus(fmt.Sprintf("/proc/%d/status", pid)) }

func parseStatus(file string) (status, error) {
	text, err := os.ReadFile(file)
	var s status
	for line := range strings.Lines(string(text)) {
		field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ":\t")
		switch field {
		case "Name":
			s.name = value
		case "PPid":
			s.parent, _ = strconv.Atoi(value)
		case "State":
			s.isStopped = strings.HasPrefix(value, "T")
			s.hasExited = strings.HasPrefix(value, "Z") || strings.HasPrefix(value, "X")
		case "TracerPid":
			s.isTraced = value != "0"
		case "ShdPnd":
			pending, _ := strconv.ParseUint(value, 16, 64)
			s.stopIsPending = pending&(1<<(syscall.SIGSTOP-1)) != 0
		case "voluntary_ctxt_switches":
			s.switches = value
		}
	}
	return s, err
}

// allThreadsStopped reports whether no thread of a process can run. That includes a process that has exited.
func allThreadsStopped(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	return !slices.ContainsFunc(threads, func(file string) bool {
		s, err := parseStatus(file)
		return err == nil && !s.isStopped && !s.hasExited
	})
}

// awaitOffCPU waits until the count of switches of a stopped process is final. A thread shows as stopped just before
// it leaves the CPU, and Linux answers a read of this file only afterwards.
func awaitOffCPU(pid int) { os.ReadFile(fmt.Sprintf("/proc/%d/syscall", pid)) }
