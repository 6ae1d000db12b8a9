package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Nobody may take such a node for repaired, or let other nodes give up their data for it.
func TestDamagedRowsLeadToAnExport(t *testing.T) {
	members := []memberView{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}
	for want, view := range map[string]survivorView{
		"Run this with --yes --force": {Members: members[:1]},
		"This one also needs --force": {Members: members},
		"is still damaged":            {Members: members[:1], Recovered: true},
		"kgs links export":            {Members: members, Recovered: true},
	} {
		view.Node = "n1"
		view.Damage = &damageView{Unreadable: "link_tags"}
		view.steps = view.remainingSteps(cluster.Survivor{})

		var out bytes.Buffer
		cmd := &cobra.Command{}
		cmd.SetOut(&out)
		check.NoError(t, new(remote.Flags).Format.Output(cmd).Print(view, view.table))

		check.Contains(t, out.String(), want, "cannot be repaired")
		for _, wrong := range []string{"n1 is repaired", "No change is lost", "Let n2"} {
			if strings.Contains(out.String(), wrong) {
				t.Errorf("got %q, want it without %q", &out, wrong)
			}
		}
	}
}
