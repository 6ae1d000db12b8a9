package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newStatus(f *commandFlags) *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use:   "status [ID]",
		Short: "Show the progress or the outcome of restores",
		Long: `List the latest restores, or show the one with this ID. Any node can answer.

With --wait, the command waits until that restore, or the latest one, has finished. The exit
code is then 0 only if the backup was restored.`,
		Example: `  kgs snapshot status`,
		Args:    cli.Args("[ID]"),
	}

	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the restore has finished")
	cmd.RunE = f.runWithin(func(ctx context.Context, s *remote.Session, args []string) error {
		if len(args) > 0 {
			return showRestore(ctx, s, args[0], wait)
		}

		jobs, err := s.RestoreJobs(ctx)
		switch {
		case err != nil:
			return err
		case wait && len(jobs) == 0:
			return errors.New("there is no restore to wait for; 'kgs snapshot restore' starts one")
		case wait:
			return showRestore(ctx, s, jobs[0].ID, true)
		}

		return s.Out.Print(map[string]any{"restores": jobs}, func(t *display.Table) {
			t.Head("ID", "STARTED", "BACKUP", "STATE")
			for _, job := range jobs {
				t.Row(job.ID, display.Time(job.StartedAt), display.Time(job.Backup.Time), display.Free(restoreState(job)))
			}
		})
	})

	return cmd
}

func newCancel(f *commandFlags) *cobra.Command {
	return &cobra.Command{
		Use:     "cancel ID",
		Short:   "Cancel a running restore, so that nothing is restored",
		Example: `  kgs snapshot cancel 5f0c2a9be1d47308`,
		Args:    cli.Args("ID"),
		RunE: f.Run(func(ctx context.Context, s *remote.Session, args []string) error {
			return s.CancelRestore(ctx, args[0])
		}),
	}
}

func showRestore(ctx context.Context, s *remote.Session, id string, wait bool) error {
	job, err := s.RestoreJob(ctx, id)
	if err == nil && wait && !job.Ended() {
		shown := &restoreProgress{w: s.Stderr}
		job, err = s.WaitRestore(ctx, id, client.WithRestoreProgress(shown.show))
		shown.bar.Clear()
	}

	if err != nil {
		return err
	}
	if err := printRestoreJob(ctx, s, job); err != nil || !wait {
		return err
	}
	return job.Err()
}

func printRestoreJob(ctx context.Context, s *remote.Session, job client.RestoreJob) error {
	if job.Result != nil {
		printWarnings(s.Stderr, job.Result.Warnings)
		UseCounters(ctx, s, job.Result.Keyspaces)
	}
	err := s.Out.Print(job, func(t *display.Table) {
		if job.ID != "" {
			t.Row("restore", job.ID)
			t.Row("started", display.Time(job.StartedAt))
		}
		t.RowIf(!job.EndedAt.IsZero(), "ended", display.Time(job.EndedAt))
		t.Row("state", restoreState(job))
		if job.Result != nil {
			restoredRows(t, *job.Result)
		}
	})

	if job.Result != nil {
		printSteps(ctx, s, *job.Result)
	}
	return err
}

// restoreState describes the state of a job in one line.
func restoreState(job client.RestoreJob) string {
	switch {
	case job.State == client.RestoreCopying:
		return fmt.Sprintf("copying: %d%%", restorePercent(job))
	case job.State == client.RestoreFailed:
		return "failed: " + job.Detail
	case len(job.Nodes) == 0:
		return job.State
	}

	var nodes []string
	for _, n := range job.Nodes {
		nodes = append(nodes, fmt.Sprintf("%s (%s)", n.ID, cmp.Or(n.Problem, fmt.Sprintf("%d%%", n.Percent))))
	}
	return job.State + ": " + strings.Join(nodes, ", ")
}

// restorePercent returns the progress within the state of a running job. The slowest working
// node counts.
func restorePercent(job client.RestoreJob) int64 {
	percent := 100 * job.CopiedBytes / max(job.Bytes, 1)
	for _, n := range job.Nodes {
		if n.Problem == "" {
			percent = min(percent, int64(n.Percent))
		}
	}
	return percent
}

// restoreProgress shows a bar for each state of a job.
type restoreProgress struct {
	w    io.Writer
	bar  display.Progress
	last client.RestoreJob
}

func (p *restoreProgress) show(job client.RestoreJob) {
	if job.State != p.last.State {
		p.bar.Clear()
		p.bar = display.NewProgress(p.w, 100)
	}

	p.last = job
	if !job.Ended() {
		p.bar.Set(min(restorePercent(job), 99), job.State) // a full bar would disappear
	}
}
