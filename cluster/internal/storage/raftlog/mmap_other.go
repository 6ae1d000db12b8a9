//go:build !unix

package raftlog

import (
	"errors"
	"os"
)

// No node runs on these systems, but the client commands are in the same program.

func mmap(*os.File, int) ([]byte, error) { return nil, errors.ErrUnsupported }

func munmap([]byte) error { return errors.ErrUnsupported }
