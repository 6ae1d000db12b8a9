package clitest

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// recorder keeps the messages of failed checks.
type recorder struct {
	testing.TB
	messages []string
}

func (r *recorder) Errorf(format string, args ...any) {
	r.messages = append(r.messages, fmt.Sprintf(format, args...))
}

func TestWantChecksTheExitCodeAndBothStreams(t *testing.T) {
	result := Result{Code: cli.ExitServer, Stdout: "one\n", Stderr: "two\n"}
	failures := func(code int, texts ...string) []string {
		r := &recorder{TB: t}
		check.Equal(t, result.Want(r, code, texts...), result)
		return r.messages
	}

	check.DeepEqual(t, failures(cli.ExitServer, "one", "two"), nil)
	check.DeepEqual(t, failures(cli.ExitOK, "one"), []string{"got exit code 2, want 0:\none\ntwo\n"})
	check.DeepEqual(t, failures(cli.ExitServer, "three"), []string{"it does not say \"three\":\none\ntwo\n"})
}
