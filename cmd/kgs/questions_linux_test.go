package main

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

// mustRun runs a command as a script does, and returns its stdout.
func mustRun(t *testing.T, line string) string {
	t.Helper()
	got := kgs.Run(t, "", strings.Fields(line)...)
	if got.Code != cli.ExitOK {
		t.Fatalf("%s: got %+v, want Code = %v", line, got, cli.ExitOK)
	}
	return got.Stdout
}

func TestP15_DeletingLinksAsks(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	kgs.CheckQuestion(t, clitest.Question{
		Says:     []string{"would delete 1 link"},
		NeedsYes: true,
		Prepare: func(t *testing.T) ([]string, func() bool) {
			mustRun(t, "links create https://a.example/ --tag old")
			return strings.Fields("links delete --tag old"), func() bool {
				return !strings.Contains(mustRun(t, "links list"), "a.example")
			}
		},
	})
}
