package main

import (
	"context"
	"fmt"
	"io"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newClusterCompact(f *remote.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "compact",
		Short: "Erase the old text of deleted and edited links from all disks now",
		Long: `Each node erases the old text of a deleted or edited link by itself, within ten days. This
command does that now. It first deletes the expired links whose retention has ended. Then one
member after the other rewrites its state, and drops its raft log. Clients are served meanwhile.

Every member must answer. Exit code 0 means that all of them are done. The command waits for a
running backup or a joining node, which hold old rows. If you interrupt it, the nodes go on.

Without its log, a node cannot rebuild a damaged state by itself, and notices fewer rollbacks.
Backups keep the old text, and so do the answers that were stored for retries in the last day.`,
		Example: "  kgs cluster compact",
		Args:    cli.Args(),
		RunE:    f.Run(remote.Show(compactionRows, compact)),
	}
}

func compact(ctx context.Context, s *remote.Session, _ []string) (client.Compaction, error) {
	progress := compactionProgress{to: s.Stderr, shown: map[string]bool{}}
	return s.Compact(ctx, progress.show)
}

func compactionRows(t *display.Table, done client.Compaction) {
	t.Head("NODE", "FREED")
	for _, n := range done.Nodes {
		t.Row(n.ID, humanize.Bytes(uint64(n.FreedBytes)))
	}
}

// compactionProgress prints each step of a compaction once, so that it also suits the log of a script.
type compactionProgress struct {
	to    io.Writer
	shown map[string]bool
}

func (p compactionProgress) show(now client.Compaction) {
	if now.Index == 0 {
		p.once("deleting expired links")
	}

	for _, n := range now.Nodes {
		switch {
		case n.State == "working":
			p.once(fmt.Sprintf("%s: %d %%", n.ID, n.Percent-n.Percent%10))
		case n.State == "done":
			p.once(n.ID + ": done")
		case n.State != "failed" && n.Reason != "":
			p.once(n.ID + " waits: " + n.Reason)
		}
	}
}

func (p compactionProgress) once(line string) {
	if !p.shown[line] {
		p.shown[line] = true
		fmt.Fprintln(p.to, display.Printable(line))
	}
}
