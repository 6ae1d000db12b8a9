package cli_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The limit applies to the whole process, so the test is not parallel.
func TestAFullTemporaryDirectoryIsNamed(t *testing.T) {
	const room = 8 << 20 // more than the log of the tests

	var usual syscall.Rlimit
	check.NoError(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual))
	check.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: room, Max: usual.Max}))
	_, err := cli.OpenFile(reading(t.Context(), strings.NewReader(strings.Repeat("x", room+1))), "-")
	check.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual))

	check.Contains(t, fmt.Sprint(err), "set TMPDIR to a directory with room")
}
