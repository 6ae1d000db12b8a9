package process

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// Two survivors are recovered, and the one with a floor wins. It burns the loser's keys before the
// loser exits. The loser's last line names the key space that the winner lacks.
func TestTheLoserOfASplitBrainReportsItsKeys(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3)
	loser, winner := c.Nodes[0], c.Nodes[1]
	kgs := func(args ...string) {
		t.Helper()
		cmd := exec.Command(proc.Binary(t), args...)
		cmd.Env = append(cmd.Environ(), "KGS_ADDR="+loser.URL)
		said, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("kgs %v: %v\n%s", args, err, said)
		}
	}

	for _, n := range c.Nodes {
		n.WaitReady(30 * time.Second)
	}
	for _, n := range c.Nodes {
		n.Kill()
	}
	kgs("cluster", "recover", "--data-dir", loser.Dir, "--yes")
	kgs("cluster", "recover", "--data-dir", winner.Dir, "--yes", "--floor", "auto")

	loser.Start()
	loser.WaitReady(30 * time.Second)
	kgs("keyspace", "create", "apart", "--alphabet", "digits", "--length", "12")
	kgs("keys", "take", "--keyspace", "apart")

	winner.Start()
	check.Equal(t, loser.WaitExit(time.Minute), 1)

	lines := strings.Split(strings.TrimSpace(loser.Output.String()), "\n")
	last := lines[len(lines)-1]
	for _, want := range []string{"a recovery has split", "Keys burned on the other side", `of "apart" as soon as it has such keys`} {
		check.Contains(t, last, want)
	}
	t.Log(last)
	proc.Until(t, 30*time.Second, func() (bool, string) {
		log := winner.Output.String()
		return strings.Contains(log, "keys of the other side of a recovery are burned"), log
	})
}
