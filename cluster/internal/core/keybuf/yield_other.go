//go:build !linux

package keybuf

func yieldCore() {}
