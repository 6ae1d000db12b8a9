package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// root is the path of the main module.
const root = "../.."

func TestMain(m *testing.M) {
	if child := os.Getenv(childEnv); child != "" {
		runChild(child)
		return
	}
	if err := prepare(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	proc.Clean()
	os.Exit(code)
}

// prepare makes proc build the same static binary as make build, with the versions in the go.mod of the main
// module. It also keeps data off tmpfs, where a sync costs nothing.
func prepare() error {
	if err := os.Chdir(root); err != nil {
		return err
	}
	if err := os.Setenv("CGO_ENABLED", "0"); err != nil {
		return err
	}
	if err := errors.Join(os.Unsetenv("GOGC"), os.Unsetenv("GOMEMLIMIT")); err != nil { // they would override the settings of kgs
		return err
	}
	if os.Getenv("TMPDIR") != "" || !onTmpfs(os.TempDir()) {
		return nil
	}
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	dir += "/bin/tmp"
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.Setenv("TMPDIR", dir)
}

const tmpfsMagic = 0x01021994

func onTmpfs(dir string) bool {
	var fs syscall.Statfs_t
	return syscall.Statfs(dir, &fs) == nil && fs.Type == tmpfsMagic
}

// interruptible returns a context that ends on Ctrl-C, so that an interrupted run also cleans up.
func interruptible(t *testing.T) context.Context {
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	t.Cleanup(stop)
	return ctx
}
