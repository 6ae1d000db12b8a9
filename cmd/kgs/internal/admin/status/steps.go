package status

import (
	"context"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const stepsTimeout = 10 * time.Second

// StepLines writes a heading and numbered steps. It writes nothing if there is no step.
func StepLines(t *display.Table, heading string, steps []client.Step, connection remote.Connection) {
	if len(steps) > 0 {
		t.Line("%s", heading)
	}
	for i, step := range steps {
		t.Line("%3d. %s", i+1, display.Printable(connection.Text(step.Text)))
		if step.Command != "" {
			t.Line("       %s", display.Printable(connection.Command(step.Command)))
		}
	}
}

// PrintSteps prints the steps that are left after a disaster to stderr. The caller's own work has succeeded, so a
// failure is only a warning.
func PrintSteps(ctx context.Context, s *remote.Session) {
	ctx, cancel := context.WithTimeout(ctx, stepsTimeout)
	defer cancel()

	steps, err := readSteps(ctx, s)
	if err != nil {
		fmt.Fprintf(s.Stderr, "warning: steps are left after lost writes, and 'kgs status' lists them: %s\n", display.OneLine(err))
	}
	StepLines(display.NewTable(s.Stderr), "\nNext:", steps, s.Connection)
}

func readSteps(ctx context.Context, s *remote.Session) ([]client.Step, error) {
	if _, err := s.AllKeyspaces(ctx); err != nil { // this lets the node catch up
		return nil, err
	}

	status, err := s.ClusterStatus(ctx)
	return status.Steps, err
}
