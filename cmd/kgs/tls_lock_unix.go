//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	maxLockWait  = time.Minute
	lockInterval = 10 * time.Millisecond
)

// lockDir creates a directory if it is missing, and waits until no other 'kgs tls init' uses it. It
// locks the directory itself, because admins copy all of its files to the nodes.
func lockDir(ctx context.Context, path string) (unlock func(), err error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, maxLockWait)
	defer cancel()

	// After any other error, as on NFS, the command runs without the lock. It overwrites nothing.
	for errors.Is(unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) {
		if !cancelable.Sleep(ctx, lockInterval) {
			dir.Close()
			return nil, fmt.Errorf("another command still uses %s, so nothing was created: wait for that command, or stop it", path)
		}
	}
	return func() { dir.Close() }, nil
}
