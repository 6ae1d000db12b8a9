package status

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
)

// NewInitCommand returns 'kgs cluster init'.
func NewInitCommand(f *remote.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "init",
		Short: "Declare that this cluster is new, so that it starts to issue keys",
		Long: `Run this once, by hand, after the first start of a cluster. Nodes cannot tell their first
start from the loss of their disks, so they serve no keys and links until then.

If the cluster replaces one that has lost its data, mount the old disks, or run
'kgs snapshot restore' instead. If there is no backup: stop your programs, run this command,
and pass the keys that are in use to 'kgs keys exclude' before you start the programs again.

The command fails if the cluster is already initialized. Keep it out of scripts that run
again, because after a loss such a script would let the cluster repeat keys. Throwaway
clusters can use 'kgs serve --auto-init'.`,
		Example: `  kgs cluster init`,
		Args:    cli.Args(),
		RunE: f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
			ctx, cancel := context.WithTimeout(ctx, f.Timeout)
			defer cancel()

			if err := s.AwaitNode(ctx); err != nil {
				return err
			}
			if err := RequireOneCluster(ctx, f); err != nil {
				return err
			}
			return s.Confirm(s.Init(ctx), "the cluster is initialized")
		}),
	}
}

// RequireOneCluster returns an error if the addresses in --addr lead to more than one cluster. Even a single
// address can do that, through a load balancer or a host name with several IP addresses.
//
// For example, n1 loses its disk and founds a new, empty cluster, while n2 and n3 continue as the old one. If the
// admin now initialized the empty cluster or restored a backup into it, both clusters would issue keys.
func RequireOneCluster(ctx context.Context, f *remote.Flags) error {
	// Leave most of the time to the command, even if an address is silent.
	within := min(f.Timeout/4, checkProbeTimeout)
	return checkOneCluster(addOtherNodes(ctx, newFanOut(f, f.Addrs, within), nil))
}

// lacksOnlyInit reports whether err is the report of a node that would be ready if its cluster were initialized.
// In the output of /readyz?verbose, the status symbol and the name of a check are stable.
func lacksOnlyInit(err error) bool {
	if err == nil {
		return false
	}
	report := err.Error()
	return strings.Count(report, "[-]") == 1 && strings.Contains(report, "[-]initialized ")
}
