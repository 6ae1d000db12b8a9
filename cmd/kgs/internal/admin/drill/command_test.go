package drill

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestWrongFlagsAreRefused(t *testing.T) {
	kgs := clitest.With(func() *cobra.Command {
		f := &remote.Flags{}
		return f.Register(NewCommand(f))
	})
	url := clitest.API(t, nil)

	for flags, want := range map[string]string{
		"--duration 0s":  "want a second to a day",
		"--duration 1d":  "at most 1,000,000 requests",
		"--rate 0":       "want 1 to 1000",
		"--rate 1001":    "want 1 to 1000",
		"--max-pause 0s": "want more than 0",
		"--keyspace=":    "is empty",
	} {
		got := kgs.Run(t, "", strings.Fields("drill --addr "+url+" "+flags)...)
		check.Contains(t, got.Stderr, want)
		check.Equal(t, got.Code, cli.ExitLocal)
	}
}
