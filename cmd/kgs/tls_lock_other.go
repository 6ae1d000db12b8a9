//go:build !unix

package main

import "context"

// lockDir does nothing, because this system cannot lock a directory. Of two commands that create the
// same file, one fails.
func lockDir(context.Context, string) (unlock func(), err error) { return func() {}, nil }
