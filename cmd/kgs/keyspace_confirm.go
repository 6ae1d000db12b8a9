package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

func newKeyspaceConfirm(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "confirm",
		Short: "After a disaster, confirm that no key space is missing",
		Long: `After a disaster, confirm that no key space is missing.

The lost writes may have created a key space that neither the survivor nor the backup knows.
If you created it again, it would repeat its keys. So until you run this command, a new key
space of under ten billion keys starts suspended. First create the missing key spaces again.

This ends no suspension; see 'kgs help keys exclude' for that. Run it once after each disaster.
Never put it into a set-up script, which cannot know what was lost.`,
		Example: "  kgs keyspace list --all\n  kgs keyspace confirm",
		Args:    cli.Args(),
	}

	question := cli.NewQuestion(cmd)
	cmd.RunE = f.Run(remote.Show(confirmationRows, func(ctx context.Context, s *remote.Session, _ []string) (confirmation, error) {
		if question.IsDue() {
			if err := askIfComplete(ctx, s, question); err != nil {
				return confirmation{}, err
			}
		}

		wasInDoubt, err := s.ConfirmKeyspaces(ctx)
		return confirmation{WasInDoubt: wasInDoubt}, err
	}))
	return cmd
}

// confirmation is the output of 'kgs keyspace confirm'.
type confirmation struct {
	WasInDoubt bool `json:"was_in_doubt"`
}

func confirmationRows(t *display.Table, c confirmation) {
	if c.WasInDoubt {
		t.Line("New key spaces no longer start suspended.")
	} else {
		t.Line("There was nothing to confirm.")
	}
}

// askIfComplete lists the key spaces, and returns an error unless the user says that none is missing.
func askIfComplete(ctx context.Context, s *remote.Session, question *cli.Question) error {
	shown, err := keyspaceNames(ctx, s)
	if err != nil {
		return err
	}

	fmt.Fprintf(s.Stderr, "The cluster has %s.\n", display.Enumerate(shown))
	err = question.Ask("Are these all key spaces that it ever had?", "nothing was confirmed; first create the missing key spaces again")
	if err != nil {
		return err
	}

	// The question may have waited for hours, and another disaster may have lost one of the key spaces.
	current, err := keyspaceNames(ctx, s)
	if err == nil && !slices.Equal(current, shown) {
		return cli.Local(errors.New("nothing was confirmed, because the key spaces have changed meanwhile; run the command again"))
	}
	return err
}

func keyspaceNames(ctx context.Context, s *remote.Session) (names []string, err error) {
	spaces, err := s.AllKeyspaces(ctx)
	for _, k := range spaces {
		names = append(names, k.Name)
	}
	return names, err
}

// suspendedText says how the suspension of a key space ends.
func suspendedText(k client.Keyspace) string {
	return fmt.Sprintf("it issues no keys; follow the steps in 'kgs help keys exclude', which end with '%s'", shelltext.ResumeCommand(k.Name))
}
