//go:build unix

package cli

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// hasOtherLeader reports whether the terminal has a foreground process group that the command does
// not lead.
func hasOtherLeader(terminal *os.File) bool {
	// Depending on its option use_pty, sudo makes its command a leader either always or never. So
	// what counts is whether a person has typed sudo.
	if sudo := callingSudo(); sudo.foreground > 0 {
		return sudo.foreground != sudo.id
	}

	foreground, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && foreground != os.Getpid()
}

// process is a part of Linux's /proc/PID/stat.
type process struct {
	name       string
	id, parent int
	foreground int // the foreground process group of its terminal; -1 without a terminal
}

// callingSudo returns the outermost process of the sudo that has started this command. It returns
// the zero value if there is none, or if the system does not tell.
func callingSudo() (sudo process) {
	for p := readProcess(os.Getppid()); p.name == "sudo"; p = readProcess(p.parent) {
		sudo = p
	}
	return sudo
}

// readProcess returns the zero value if it cannot read the process.
func readProcess(id int) process {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", id))
	if err != nil {
		return process{}
	}

	var p process
	var state, group, session, terminal string
	_, err = fmt.Sscan(string(stat), &p.id, &p.name, &state, &p.parent, &group, &session, &terminal, &p.foreground)
	if err != nil { // the name has a space, so it is not sudo
		return process{}
	}

	p.name = strings.Trim(p.name, "()")
	return p
}
