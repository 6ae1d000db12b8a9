package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
)

func newClusterRejoin(f *remote.Flags) *cobra.Command {
	var dataDir string
	var force bool
	cmd := &cobra.Command{
		Use:   "rejoin --data-dir DIR",
		Short: "Let a stopped node get its data from the cluster again, on the machine of that node",
		Long: `Repair a node whose data is damaged or old, or that a recovery has left behind. Stop the
node, run this, and start it with its usual settings. The cluster then replaces it with an
empty member of the same id, which copies the data from the others.

The old data moves to DIR/damaged-TIME, but only once a majority has accepted the node.
Until then, deleting DIR/rejoin.json takes this command back. Do not delete it on a node that
a recovery has left behind: if the recovered cluster is lost too, recover this node instead.

If the node finds that another member was rolled back, it keeps its data and exits, because
it may have the only good copy. With --force it rejoins anyway.

If the node has served apart from the cluster, for example from an old copy, the cluster burns
the keys that it has issued. If it has also redeemed or revoked vouchers, their key space stops
redeeming; see --accept-lost-redemptions in 'kgs help keyspace update'.

If a recovery has split the cluster, run this on each node of the side that you give up.
To save this side's links:

  1. Let its nodes rejoin.
  2. Move damaged-TIME elsewhere, and run 'kgs cluster recover --copy --yes' on it.
  3. Start that copy with addresses of its own, export its links, and run
     'kgs links restore FILE --all' on the side that you keep.

To keep a side that has stopped, and give up the other, see 'kgs help cluster recover'.`,
		Example: `  kgs cluster rejoin --data-dir /var/lib/kgs`,
		Args:    cli.Args(),
		RunE: f.RunWithoutToken(func(_ context.Context, s *remote.Session, _ []string) error {
			request := cluster.RequestRejoin
			advice := ""
			if force {
				request = cluster.ForceRejoin
				advice = forcedRejoinAdvice(dataDir)
			}

			return cli.Local(inDataDir(s, dataDir, func(cfg cluster.Config) error {
				node, err := request(cfg)
				return s.Confirm(err, "Start %s with its usual settings. It then rejoins its cluster, and keeps its old data in damaged-TIME.%s", node, advice)
			}))
		}),
	}

	cmd.Flags().StringVar(&dataDir, "data-dir", "", "data `DIR` of the stopped node")
	cmd.Flags().BoolVar(&force, "force", false, "rejoin even if the other members were rolled back, and give up the changes that they lack")
	return cmd
}

// forcedRejoinAdvice returns the extra lines for --force, which also accepts a node that has no cluster to rejoin.
func forcedRejoinAdvice(dataDir string) string {
	return "\nIf the node knows no other member, add --join with the address of one, or the node refuses to start." +
		"\nTo undo this request before the node has rejoined, delete " + filepath.Join(dataDir, "rejoin.json")
}

// inDataDir lets a command work on the directory of a stopped node, and leaves all files to the
// node's user.
func inDataDir(s *remote.Session, dataDir string, work func(cluster.Config) error) error {
	if err := nodedir.CheckSystem(); err != nil {
		return err
	}
	if dataDir == "" {
		return cli.UsageError(s.Cmd, "set the node's data directory with --data-dir")
	}
	if _, err := os.Stat(dataDir); err != nil {
		return err
	}
	if err := nodedir.MakePrivate(dataDir); err != nil {
		return err
	}

	log := hclog.New(&hclog.LoggerOptions{Level: hclog.Warn, Output: s.Stderr})
	err := work(cluster.Config{DataDir: dataDir, Logger: log})
	return errors.Join(nodedir.FillIn(err, dataDir), nodedir.RestoreOwner(dataDir))
}
