package status

import (
	"context"
	"fmt"
	"slices"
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

	// In a list with numbers, a step without one comes before step 1, and is step 0.
	hasNumbers := slices.ContainsFunc(steps, func(step client.Step) bool { return step.Number > 0 })
	for i, step := range steps {
		if !hasNumbers {
			step.Number = i + 1
		}

		t.Line("%3d. %s", step.Number, display.Printable(connection.Text(step.Text)))
		if step.Command != "" {
			t.Line("       %s", display.Printable(connection.Command(step.Command)))
		}
	}
}

// allSteps returns the steps that are left and those that are done, in their order.
func allSteps(status client.ClusterStatus) []client.Step {
	steps := slices.Clone(status.Steps)
	for _, step := range status.StepsDone {
		step.Text = "done: " + step.Text
		steps = append(steps, step)
	}

	slices.SortStableFunc(steps, func(a, b client.Step) int { return a.Number - b.Number })
	return steps
}

// PrintSteps prints the steps after a disaster to stderr. The caller's own work has succeeded, so a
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
	return allSteps(status), err
}
