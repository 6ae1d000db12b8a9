//go:build unix

package serve

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// maxOpenFiles returns how many files the process may open.
func maxOpenFiles() (uint64, error) {
	var files syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files)
	return uint64(files.Cur), err // signed on FreeBSD
}

// monotonicClock reads CLOCK_MONOTONIC.
func monotonicClock() (time.Duration, error) {
	var now unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)
	return time.Duration(now.Nano()), err
}
