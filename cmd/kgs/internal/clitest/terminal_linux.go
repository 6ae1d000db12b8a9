package clitest

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Terminal is a pseudo-terminal.
type Terminal struct {
	TTY *os.File // the command's end

	master *os.File
	output Buffer // complete once ended is closed
	ended  chan struct{}
}

// NewTerminal opens a terminal of this width, or skips the test.
func NewTerminal(t *testing.T, columns uint16) *Terminal {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}

	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		err = unix.IoctlSetWinsize(int(master.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: columns})
	}
	if err != nil {
		t.Fatal(err)
	}

	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}

	s := &Terminal{master: master, TTY: tty, ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		io.Copy(&s.output, master) // fails when the other end is closed
	}()
	t.Cleanup(func() { s.Close() })
	return s
}

// Type sends input, as a user would.
func (s *Terminal) Type(text string) { s.master.WriteString(text) }

// Close returns everything that was written.
func (s *Terminal) Close() string {
	s.TTY.Close()
	<-s.ended
	s.master.Close()
	return strings.ReplaceAll(s.output.String(), "\r\n", "\n")
}
