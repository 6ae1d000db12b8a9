package status

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// NewClockCommand returns 'kgs cluster clock'.
func NewClockCommand(f *remote.Flags) *cobra.Command {
	var set bool
	cmd := &cobra.Command{
		Use:   "clock",
		Short: "Compare the cluster's clock with those of its nodes, and set it with --set",
		Long: `Show the cluster's clock and the clocks of the nodes. The cluster's clock decides when
voucher codes and links with a visit limit expire, and when expired links are deleted.
Other links and tokens expire by the clock of the node that answers the request.

Each change moves the cluster's clock forward to the leader's time; it never goes back.
A node whose clock differs from the majority does not lead. But in a cluster of one or
two nodes, or if most clocks are wrong, the cluster's clock can get ahead.

To correct it, first correct the clocks of the nodes and of this machine. Then --set moves
the cluster's clock back. Links and tokens created with a ttl meanwhile last for their
full ttl from now on. If the clock was wrong for an hour, links that seemed to have
expired long ago were deleted; only backups still contain them. Also use --set after
restoring a backup from that time.`,
		Example: `  kgs cluster clock
  kgs cluster clock --set`,
		Args: cli.Args(),
		RunE: f.Run(remote.Show(clockTable, func(ctx context.Context, s *remote.Session, _ []string) (client.ClusterStatus, error) {
			if set {
				changed, err := s.SetClock(ctx)
				if err != nil && changed > 0 {
					err = fmt.Errorf("the cluster's clock is set, but only %s corrected so far; run this again: %w", display.Plural(int(changed), "row"), err)
				}
				if err != nil {
					return client.ClusterStatus{}, err
				}
				fmt.Fprintf(s.Stderr, "the cluster's clock is set; %s corrected\n", display.Plural(int(changed), "row"))
			}
			return s.ClusterStatus(ctx)
		})),
	}

	cmd.Flags().BoolVar(&set, "set", false, "set the cluster's clock back to the current time")
	return cmd
}

// maxClockOffset is the difference between clocks that causes a remark.
const maxClockOffset = time.Minute

func aheadOf(d time.Duration, other string) string {
	if d < 0 {
		return (-d).Round(time.Second).String() + " behind " + other
	}
	return d.Round(time.Second).String() + " ahead of " + other
}

// clockTable writes the clocks of the cluster and its nodes.
func clockTable(t *display.Table, status client.ClusterStatus) {
	c := status.Clock
	cluster := display.Cell{Text: "right", Style: display.Good}
	if ahead := c.Cluster.Sub(c.Nodes); ahead > maxClockOffset {
		cluster = display.Cell{Text: aheadOf(ahead, "the nodes'"), Style: display.Bad}
	} else if ahead < -maxClockOffset {
		cluster = display.Cell{Text: "right: it advances with the next change"}
	}

	t.Head("CLOCK", "TIME", "")
	t.Row("cluster", display.Time(c.Cluster), cluster)
	for _, n := range byID(status.Nodes) {
		ahead := time.Duration(n.ClockAheadMS) * time.Millisecond
		switch {
		case !hasAnswered(n):
			t.Row(n.ID, "", display.Cell{Text: n.Problem, Style: display.Bad})
		case ahead.Abs() > maxClockOffset:
			t.Row(n.ID, display.Time(c.Nodes.Add(ahead)), display.Cell{Text: aheadOf(ahead, "most"), Style: display.Bad})
		default:
			t.Row(n.ID, display.Time(c.Nodes.Add(ahead)), display.Cell{Text: "right", Style: display.Good})
		}
	}
}
