package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newSnapshotStatus(f *snapshotFlags) *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use:   "status [ID]",
		Short: "Show the progress or the outcome of restores",
		Long: `List the latest restores, or show the one with this ID. Any node can answer.

With --wait, the command waits until that restore, or the latest one, has ended. The exit
code is then 0 only if the backup was restored.`,
		Example: `  kgs snapshot status`,
		Args:    wantArgs("[ID]"),
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the restore has ended")
	cmd.RunE = f.run(func(ctx context.Context, s *session, args []string) error {
		ctx, cancel := context.WithTimeout(ctx, f.timeout)
		defer cancel()
		if len(args) > 0 {
			return s.showRestore(ctx, args[0], wait)
		}
		jobs, err := s.RestoreJobs(ctx)
		switch {
		case err != nil:
			return err
		case wait && len(jobs) == 0:
			return errors.New("there is no restore to wait for; 'kgs snapshot restore' starts one")
		case wait:
			return s.showRestore(ctx, jobs[0].ID, true)
		}
		return s.out.print(map[string]any{"restores": jobs}, func(t *table) {
			t.head("ID", "STARTED", "BACKUP", "STATE")
			for _, job := range jobs {
				t.row(job.ID, when(job.StartedAt), when(job.Backup.Time), free(restoreState(job)))
			}
		})
	})
	return cmd
}

func newSnapshotCancel(f *snapshotFlags) *cobra.Command {
	return &cobra.Command{
		Use:     "cancel ID",
		Short:   "Cancel a running restore, so that nothing is restored",
		Example: `  kgs snapshot cancel 5f0c2a9be1d47308`,
		Args:    wantArgs("ID"),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			return s.CancelRestore(ctx, args[0])
		}),
	}
}

func (s *session) showRestore(ctx context.Context, id string, wait bool) error {
	job, err := s.RestoreJob(ctx, id)
	if err == nil && wait && !job.Ended() {
		shown := &restoreProgress{w: s.cmd.ErrOrStderr()}
		job, err = s.WaitRestore(ctx, id, client.WithRestoreProgress(shown.show))
		shown.bar.clear()
	}
	if err != nil {
		return err
	}
	if err := s.printRestoreJob(job); err != nil || !wait {
		return err
	}
	return job.Err()
}

func (s *session) printRestoreJob(job client.RestoreJob) error {
	if job.Result != nil {
		s.warnRestored(*job.Result)
	}
	return s.out.print(job, func(t *table) {
		if job.ID != "" {
			t.row("restore", job.ID)
			t.row("started", when(job.StartedAt))
		}
		if !job.EndedAt.IsZero() {
			t.row("ended", when(job.EndedAt))
		}
		t.row("state", restoreState(job))
		if job.Result != nil {
			restoredRows(t, *job.Result)
		}
	})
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

// restorePercent returns the progress within the state of a running job. The slowest working node counts.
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
	bar  progress
	last client.RestoreJob
}

func (p *restoreProgress) show(job client.RestoreJob) {
	if job.State != p.last.State {
		p.bar.clear()
		p.bar = newProgress(p.w, 100)
	}
	if p.last = job; !job.Ended() {
		p.bar.at(min(restorePercent(job), 99), job.State) // a full bar would disappear
	}
}
