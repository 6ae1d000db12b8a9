package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestNoFlagForAnExpiryTakesABareDate(t *testing.T) {
	var found int
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
		if cmd.Flags().Lookup("expires-at") == nil {
			return
		}

		found++
		args := append(strings.Fields(cmd.CommandPath())[1:], "--expires-at", "2099-12-31")
		kgs.Run(t, "", args...).Want(t, cli.ExitLocal, "2100-01-01T00:00:00Z to include", "2099-12-31T00:00:00Z to exclude")
		check.NoError(t, cmd.Flags().Set("expires-at", "2100-01-01T00:00:00Z"))
	}

	visit(newRoot())
	check.Equal(t, found >= 6, true)
}
