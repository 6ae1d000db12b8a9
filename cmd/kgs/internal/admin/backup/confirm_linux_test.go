package backup

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestMain(m *testing.M) { kgs.Main(m) }

func TestRestoreAsks(t *testing.T) {
	var restored atomic.Bool
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/cluster": clitest.Answer(200, clitest.Status),
		"GET /metrics":    clitest.Answer(200, "kgs_links 1.2e+06\n"),
		"PUT /v1/cluster/snapshot": func(w http.ResponseWriter, r *http.Request) {
			restored.Store(true)
			clitest.Answer(200, `{"index":15}`)(w, r)
		},
	})
	kgs.CheckQuestion(t, clitest.Question{
		Says: []string{"has 1200000 links now"},
		Prepare: func(*testing.T) ([]string, func() bool) {
			restored.Store(false)
			return []string{"snapshot", "restore", goldenBackup, "--addr", url}, restored.Load
		},
	})
}

func TestRestoreWarnsBeforeItAsks(t *testing.T) {
	s := clitest.NewTerminal(t, 200)
	s.Type("no\n")
	args := []string{"snapshot", "restore", goldenBackup, "--floor", "auto", "--addr", smallCluster(t, false)}
	kgs.RunIO(t.Context(), args, s.TTY, s.TTY, s.TTY)

	before, _, asked := strings.Cut(s.Close(), "[y/N]")
	if !asked || !strings.Contains(before, endsOrders) {
		t.Errorf("got %q, want %q and then the question", before, endsOrders)
	}
}

// A terminal is neither sent a backup nor asked for one.
func TestDashOnATerminal(t *testing.T) {
	url := clitest.API(t, nil)
	for _, command := range []string{"save", "verify", "restore"} {
		s := clitest.NewTerminal(t, 200)
		code := kgs.RunIO(t.Context(), []string{"snapshot", command, "-", "--addr", url}, s.TTY, s.TTY, s.TTY)
		if text := s.Close(); code != cli.ExitLocal || !strings.Contains(text, "a terminal") {
			t.Errorf("%s: exit code %d, want %v and %q in text\n%s",
				command, code, cli.ExitLocal, "a terminal", text)
		}
	}
}
