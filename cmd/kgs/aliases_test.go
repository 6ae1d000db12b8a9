package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAliases(t *testing.T) {
	for typed, want := range map[string]string{
		"link ls":      "kgs links list",
		"link rm":      "kgs links delete",
		"key take":     "kgs keys take",
		"keyspaces ls": "kgs keyspace list",
		"tokens rm":    "kgs token revoke",
		"cluster rm":   "kgs cluster remove",
		"snapshots ls": "kgs snapshot list",
		"code issue":   "kgs codes issue",
	} {
		cmd, _, err := newRoot().Find(strings.Fields(typed))
		check.NoError(t, err)
		check.Equal(t, cmd.CommandPath(), want)
	}

	check.Contains(t, kgs.Run(t, "", "help", "link", "rm").Want(t, cli.ExitOK).Stdout, "Aliases:\n  rm\n")
}

func TestEachGroupHasBothNumbers(t *testing.T) {
	for _, group := range newRoot().Commands() {
		if group.HasSubCommands() && group.Name() != "tls" && len(group.Aliases) == 0 {
			t.Errorf("%s has no alias", group.CommandPath())
		}
	}
}

// cobra would run the first command with the name.
func TestNoNameIsAmbiguous(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(group *cobra.Command) {
		var names []string
		for _, cmd := range group.Commands() {
			for _, name := range append([]string{cmd.Name()}, cmd.Aliases...) {
				if slices.Contains(names, name) {
					t.Errorf("%s has two commands named %s", group.CommandPath(), name)
				}
				names = append(names, name)
			}
			visit(cmd)
		}
	}
	visit(newRoot())
}

func TestCodesIssue(t *testing.T) {
	node := kgs.Serve(t, clitest.ServeArgs(t, t.TempDir()))
	node.AwaitNewestCommands()
	t.Setenv("KGS_ADDR", node.URL)
	wantRun(t, cli.ExitOK, "keyspace create gifts --redeemable --alphabet crockford32 --length 12")

	codes := strings.Fields(kgs.Run(t, "", strings.Fields("codes issue -n 2 --label spring --keyspace gifts")...).Want(t, cli.ExitOK).Stdout)
	check.Equal(t, len(codes), 2)
	wantRun(t, cli.ExitOK, "codes verify --keyspace gifts "+codes[1], "label spring", "uses left 1 of 1")

	// Plain keys would look like vouchers, but could never be redeemed.
	wantRun(t, cli.ExitServer, "codes issue --keyspace default", "not_redeemable")
	wantRun(t, cli.ExitLocal, "codes issue", "set --keyspace")
}
