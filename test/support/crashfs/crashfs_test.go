package crashfs

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func closed(file io.Closer, err error) error {
	if err != nil {
		return err
	}
	return file.Close()
}

func TestACloneDuringACallThatLocksTwice(t *testing.T) {
	const calls = 20_000

	for name, call := range map[string]func(*FS) error{
		"Link": func(f *FS) error { return errors.Join(f.Link("a", "b"), f.Remove("b")) },
		"Lock": func(f *FS) error { return closed(f.Lock("a")) },
		"ReuseForWrite": func(f *FS) error {
			return errors.Join(closed(f.ReuseForWrite("a", "b", "")), f.Rename("b", "a"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			files := New()
			check.NoError(t, closed(files.Create("a", "")))

			var done atomic.Bool
			go func() {
				for !done.Load() {
					files.CrashClone(vfs.CrashCloneCfg{})
				}
			}()

			var err error
			go func() {
				defer done.Store(true)
				for i := 0; i < calls && err == nil; i++ {
					err = call(files)
				}
			}()

			check.AwaitTrue(t, "all calls have returned", done.Load)
			check.NoError(t, err)
		})
	}
}
