//go:build !unix

package nodedir

import "errors"

// CheckSystem returns an error if a node cannot run on this operating system. A node relies on
// Unix to sync directories, to rename open files, and to hide its secrets.
func CheckSystem() error {
	return errors.New("a node needs Linux or another Unix: run this in WSL or in a container")
}

func createPrivately() {}

// RestoreOwner does nothing, because no node runs here.
func RestoreOwner(string) error { return nil }
