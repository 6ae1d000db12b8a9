package warnings

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// checkParts checks that no command hides in a text, and that a program that knows no parts misses nothing.
func checkParts(t *testing.T, w client.Warning) {
	t.Helper()
	check.NotEqual(t, w.Command, "")
	check.Contains(t, w.Message, w.Parts.Headline, w.Parts.Cause)

	for _, advice := range w.Parts.Advice {
		if strings.Contains(w.Parts.Headline+advice.Text, "'kgs ") {
			t.Errorf("a command is part of a text: %+v", w.Parts)
		}
		check.Contains(t, w.Message, advice.Text[1:len(advice.Text)-1])
		check.Contains(t, w.Message+w.Command, advice.Command)
	}
}

// An admin may run the first command that they see. So that command is harmless, or asks first.
func TestAChoiceNamesItsRiskFirst(t *testing.T) {
	for _, tt := range []struct {
		change func(*world)
		want   []string
	}{
		{
			func(w *world) { w.Status.Pause = &pb.Pause{DownSince: 1, DownUntil: 2} },
			[]string{"", "kgs cluster resume", "kgs cluster resume --rolled-back", "kgs cluster recover --data-dir DIR --floor auto"},
		},
		{
			func(w *world) { w.Status.Uninitialized = true },
			[]string{"", "kgs snapshot restore FILE", "kgs cluster init"},
		},
	} {
		w := newWorld()
		tt.change(w)
		found := Find(w.Facts).For(admin)[0]
		checkParts(t, found)

		var commands []string
		for _, advice := range found.Parts.Advice {
			commands = append(commands, advice.Command)
		}
		check.DeepEqual(t, commands, tt.want)
		check.Contains(t, found.Parts.Advice[0].Text, "lets keys repeat")

		// A program that runs Command must not make the choice.
		check.Contains(t, found.Command, "kgs help ")
	}
}
