//go:build unix

package raftlog

import (
	"os"
	"syscall"
)

// mmap maps the start of a file for reading.
func mmap(file *os.File, size int) ([]byte, error) {
	return syscall.Mmap(int(file.Fd()), 0, size, syscall.PROT_READ, syscall.MAP_SHARED)
}

func munmap(data []byte) error { return syscall.Munmap(data) }
