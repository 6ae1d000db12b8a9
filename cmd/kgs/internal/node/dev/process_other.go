//go:build !unix

package dev

import "os/exec"

// lockToParent does nothing, because no node runs here.
func lockToParent(*exec.Cmd) (release func()) { return func() {} }
