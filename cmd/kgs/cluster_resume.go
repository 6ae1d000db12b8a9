package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/backup"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/status"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newClusterResume(f *remote.Flags) *cobra.Command {
	r := &resumption{}
	cmd := &cobra.Command{
		Use:   "resume [--rolled-back]",
		Short: "After a long downtime, say whether the disks were put back to a snapshot",
		Long: `If all or most nodes were down for longer than --max-downtime, an hour by default, kgs pauses
redemptions and the key spaces of under ten billion keys. From the inside, a power cut looks
the same as disks that were put back to a snapshot, after which keys would be issued twice.

If no disk was put back, run 'kgs cluster resume'. Nothing is lost.

If all nodes were put back, add --rolled-back. As after a recovery, each key space burns a
margin of keys, small key spaces and redemptions are suspended, and the command prints the
remaining steps. That also works without a pause, for example after a mistaken resume.

If any node was not put back, does not answer, or is refused, it may have newer data. Then
stop all nodes, and run 'kgs cluster recover --floor auto' on the one with the newest data.

The command asks first. Keep it out of scripts, which cannot know what happened.`,
		Example: "  kgs cluster resume\n  kgs cluster resume --rolled-back",
		Args:    cli.Args(),
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("floor") && !r.rolledBack {
				return cli.UsageError(cmd, "--floor needs --rolled-back")
			}
			return nil
		},
		RunE: f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
			if r.rolledBack {
				return r.declareRollback(ctx, s)
			}
			return r.resume(ctx, s)
		}),
	}

	cmd.Flags().BoolVar(&r.rolledBack, "rolled-back", false, "the disks of all nodes were put back to snapshots, so writes are lost")
	r.floors.Register(cmd)
	r.question = cli.NewQuestion(cmd)
	return cmd
}

type resumption struct {
	question   *cli.Question
	rolledBack bool
	floors     backup.FloorsFlag
}

// resume ends the pause.
func (r *resumption) resume(ctx context.Context, s *remote.Session) error {
	if !r.question.IsConfirmed() {
		if err := printPause(ctx, s); err != nil {
			return err
		}
		fmt.Fprintln(s.Stderr, "If a disk was put back, a resume lets keys repeat, and lets spent vouchers work again.")
		if err := r.ask("Are you sure that no disk was put back?"); err != nil {
			return err
		}
	}

	resumed, err := s.Resume(ctx)
	if err != nil {
		return err
	}
	return s.Out.Print(resumed, func(t *display.Table) {
		if resumed.WasPaused {
			t.Line("The pause has ended, and nothing was burned.")
		} else {
			t.Line("The cluster was not paused.")
		}
	})
}

// declareRollback ends the pause with a disaster.
func (r *resumption) declareRollback(ctx context.Context, s *remote.Session) error {
	if !r.question.IsConfirmed() {
		if err := r.printCosts(ctx, s); err != nil {
			return err
		}
		if err := r.ask("Burned keys never come back. Were the disks of all nodes put back?"); err != nil {
			return err
		}
	}

	var opts []client.Option
	for _, floor := range r.floors.Named {
		opts = append(opts, client.WithFloor(floor.Keyspace, floor.Position))
	}
	resumed, err := s.ResumeRolledBack(ctx, r.floors.Others, opts...)
	if err != nil {
		return err
	}

	backup.UseCounters(ctx, s, resumed.Keyspaces)
	defer status.PrintSteps(ctx, s)
	return s.Out.Print(resumed, func(t *display.Table) {
		t.Row("rollback", "declared")
		for i, k := range resumed.Keyspaces {
			t.RowIf(backup.IsLastTier(resumed.Keyspaces, i), "key space", fmt.Sprintf("%s, length %d: %s burned, %d left", k.Name, k.Length, display.Plural(k.Burned, "key"), k.Left))
		}
	})
}

// ask asks on a terminal. Elsewhere nobody can answer, and the command must not guess.
func (r *resumption) ask(question string) error {
	if !r.question.IsDueOnTerminal() {
		return cli.Local(errors.New("nothing was changed; run this on a terminal, or add --yes"))
	}
	return r.question.Ask(question, "nothing was changed")
}

// printPause says since when the cluster was down, if it is paused.
func printPause(ctx context.Context, s *remote.Session) error {
	now, err := s.ClusterStatus(ctx)
	for _, w := range now.Warnings {
		if w.Name == "KgsPausedAfterDowntime" {
			fmt.Fprintf(s.Stderr, "warning: %s\n", w.Message)
		}
	}
	return err
}

// printCosts says what a rollback would burn and suspend.
func (r *resumption) printCosts(ctx context.Context, s *remote.Session) error {
	start, err := s.BackupHeader(ctx)
	if err != nil {
		return err
	}
	now, err := fsm.InspectBackup(bytes.NewReader(start))
	if err != nil {
		return cli.Local(fmt.Errorf("cannot tell what this burns: %w; --yes skips that", err))
	}
	if err := r.floors.Fit(now.Keyspaces); err != nil {
		return cli.Local(err)
	}

	backup.PrintRollbackCosts(s.Stderr, backup.FloorCosts(r.floors.Costs(now.Keyspaces, true)))
	return nil
}
