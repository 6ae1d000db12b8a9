//go:build !linux

package process

import "errors"

func mountTmpfs(dir, size string) error  { return errors.ErrUnsupported }
func resizeTmpfs(dir, size string) error { return errors.ErrUnsupported }
func unmountTmpfs(dir string) error      { return errors.ErrUnsupported }
