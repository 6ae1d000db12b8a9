package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/status"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/checklist"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

func newKeyspaceConfirm(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "confirm",
		Short: "After a disaster, confirm that its steps are done, and that no key space is missing",
		Long: `After a disaster, confirm that its steps are done, and that no key space is missing. This is the
last step in 'kgs status'. It ends the steps that kgs cannot check, and lists them.

The lost writes may have created a key space that neither the survivor nor the backup knows.
If you created it again, it would repeat its keys. So until you run this command, a new key
space of under ten billion keys starts suspended. First create the missing key spaces again.
If kgs refuses one as an overlap, exclude its keys in each key space that has such keys, or
can grow to them. For a suspended key space, add them to the FILE with which you resume it.

This ends no suspension; see 'kgs help keys exclude' for that. Run it once after each disaster.
Never put it into a set-up script, which cannot know what was lost.`,
		Example: "  kgs keyspace list --all\n  kgs keyspace confirm",
		Args:    cli.Args(),
	}

	question := cli.NewQuestion(cmd)
	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
		shown, err := readConfirmation(ctx, s)
		if err == nil && question.IsDue() {
			err = shown.ask(ctx, s, question)
		}
		if err != nil {
			return err
		}

		if shown.WasInDoubt, err = s.ConfirmKeyspaces(ctx); err != nil {
			return err
		}
		return s.Out.Print(shown, func(t *display.Table) { shown.rows(t, s.Connection) })
	})
	return cmd
}

// confirmation is the output of 'kgs keyspace confirm'.
type confirmation struct {
	WasInDoubt bool          `json:"was_in_doubt"`
	Done       []client.Step `json:"declared_done,omitempty"`
	Left       []client.Step `json:"steps,omitempty"`
	keyspaces  []string
}

// readConfirmation returns what a confirmation would cover now.
func readConfirmation(ctx context.Context, s *remote.Session) (c confirmation, err error) {
	spaces, err := s.AllKeyspaces(ctx) // this comes first, because it lets the node catch up
	if err != nil {
		return c, err
	}
	for _, k := range spaces {
		c.keyspaces = append(c.keyspaces, k.Name)
	}

	now, err := s.ClusterStatus(ctx)
	for _, step := range now.Steps {
		switch {
		case step.Name == checklist.Confirm && step.UntilConfirmed:
		case step.UntilConfirmed:
			step.Command = ""
			c.Done = append(c.Done, step)
		default:
			step.Number = 0 // the confirmation begins a new list
			c.Left = append(c.Left, step)
		}
	}
	return c, err
}

// ask returns an error unless the user says that the steps are done, and that no key space is missing.
func (c confirmation) ask(ctx context.Context, s *remote.Session, question *cli.Question) error {
	status.StepLines(display.NewTable(s.Stderr), "This declares these steps done:", c.Done, s.Connection)
	fmt.Fprintf(s.Stderr, "The cluster has %s.\n", display.Enumerate(c.keyspaces))
	err := question.Ask("Are these all key spaces that it ever had, and are the steps done?", "nothing was confirmed; 'kgs status' lists the steps")
	if err != nil {
		return err
	}

	// The question may have waited for hours, and another disaster may have lost one of the key spaces.
	current, err := readConfirmation(ctx, s)
	if err == nil && !(slices.Equal(current.keyspaces, c.keyspaces) && slices.Equal(current.Done, c.Done)) {
		return cli.Local(errors.New("nothing was confirmed, because the key spaces or the steps have changed meanwhile; run the command again"))
	}
	return err
}

func (c confirmation) rows(t *display.Table, connection remote.Connection) {
	if c.WasInDoubt {
		status.StepLines(t, "Declared done:", c.Done, connection)
		t.Line("New key spaces no longer start suspended.")
	} else {
		t.Line("There was nothing to confirm.")
	}
	status.StepLines(t, "\nSteps that are left:", c.Left, connection)
}

// suspendedText says how the suspension of a key space ends.
func suspendedText(k client.Keyspace) string {
	return fmt.Sprintf("it issues no keys; follow the steps in 'kgs status', up to '%s'", shelltext.ResumeCommand(k.Name))
}
