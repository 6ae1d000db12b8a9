package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newCluster() *cobra.Command {
	f := &clientFlags{}
	return f.register(newGroup("cluster", "Show the state of the cluster, and manage its members",
		newClusterStatus(f), newClusterJoin(f), newClusterRemove(f), newClusterReadmit(f), newClusterTransfer(f), newClusterClock(f), newClusterRecover(f)))
}

// newStatus is 'kgs cluster status' under the name that other programs use.
func newStatus() *cobra.Command {
	f := &clientFlags{}
	cmd := newClusterStatus(f)
	cmd.Short, cmd.Example = "The same as 'kgs cluster status'", "  kgs status"
	return f.register(cmd)
}

func newClusterStatus(f *clientFlags) *cobra.Command {
	var every time.Duration
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the leader, the health of all nodes, and how many nodes can fail",
		Long: `Show the leader, the health and the log position of each node, and how many nodes can
fail before the cluster stops. With --watch, a terminal refreshes it every 2 s until
Ctrl-C. A file or a pipe gets one block for each change, or one line with --format json.`,
		Example: `  kgs cluster status
  kgs cluster status --watch
  kgs cluster status --watch=10s --format json >>changes.jsonl`,
		Args: func(cmd *cobra.Command, args []string) error {
			if _, err := time.ParseDuration(strings.Join(args, "")); err == nil && every != 0 {
				return usageError(cmd, "write --watch=%s with an equals sign", args[0])
			}
			if cmd.Flags().Changed("watch") && every < leastWatch {
				return usageError(cmd, "--watch=%s: want %s or more", every, leastWatch)
			}
			return wantArgs()(cmd, args)
		},
		RunE: f.run(func(ctx context.Context, s *session, _ []string) error {
			if every != 0 {
				return s.watchCluster(ctx, f, every)
			}
			status, err := s.ClusterStatus(ctx)
			if err != nil {
				return err
			}
			return s.out.print(status, func(t *table) { statusTable(t, status) })
		}),
	}
	cmd.Flags().DurationVar(&every, "watch", 0, "repeat at this interval")
	cmd.Flags().Lookup("watch").NoOptDefVal = watchEvery
	return cmd
}

func newClusterJoin(f *clientFlags) *cobra.Command {
	var node client.NewNode
	cmd := &cobra.Command{
		Use:   "join ID HOST:PORT",
		Short: "Add a running node; 'kgs serve --join' does this automatically",
		Long: `Add a running node to the cluster, or change the address of a member. HOST:PORT is the
node's --cluster-advertise. The node becomes a voter once it has caught up.`,
		Example: `  kgs cluster join n4 10.0.0.4:9080 --http http://10.0.0.4:8080`,
		Args:    wantArgs("ID", "HOST:PORT"),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			node.ID, node.Cluster = args[0], args[1]
			if err := s.Join(ctx, node); err != nil {
				return err
			}
			fmt.Fprintf(s.cmd.ErrOrStderr(), "%s is a member; 'kgs cluster status' shows when it has caught up\n", node.ID)
			return nil
		}),
	}
	cmd.Flags().StringVar(&node.HTTP, "http", "", "`URL` of the node's HTTP API")
	cmd.Flags().BoolVar(&node.NonVoter, "non-voter", false, "keep the node as a read replica without a vote")
	return cmd
}

func newClusterRemove(f *clientFlags) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "remove ID",
		Short: "Remove a node permanently",
		Long: `Remove a node permanently. This is refused if the remaining healthy nodes would not be a
majority. --force removes the node anyway; writes and further removals then wait until
enough of the other nodes are back. The last voter cannot be removed.

If the cluster requires tokens, the node can only join again after 'kgs cluster readmit'.`,
		Example:           `  kgs cluster remove n3`,
		Args:              wantArgs("ID"),
		ValidArgsFunction: f.completeFirst(askNodes),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			if err := s.Remove(ctx, args[0], force); err != nil {
				return err
			}
			fmt.Fprintf(s.cmd.ErrOrStderr(), "%s is no longer a member, and its process ends by itself; to bring it back, start it once with --wipe-and-rejoin. If the cluster requires tokens, 'kgs cluster readmit %s' allows that\n", args[0], args[0])
			return nil
		}),
	}
	cmd.Flags().BoolVar(&force, "force", false, "remove the node even if no healthy majority remains")
	return cmd
}

func newClusterReadmit(f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "readmit ID",
		Short: "Let a removed node join again",
		Long: `Let a node join again after 'kgs cluster remove'. This is only needed if the
cluster requires tokens. Use it before or after you start the node with an empty data
directory and --join. 'kgs cluster join' also readmits the node.`,
		Example: `  kgs cluster readmit n3`,
		Args:    wantArgs("ID"),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			if err := s.Readmit(ctx, args[0]); err != nil {
				return err
			}
			fmt.Fprintf(s.cmd.ErrOrStderr(), "%s may join again; if it does not run yet, start it with an empty data directory and --join\n", args[0])
			return nil
		}),
	}
}

func newClusterTransfer(f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "transfer-leader [ID]",
		Short: "Transfer leadership to node ID, or to any node that is up to date",
		Long: `Make another node the leader, for example before you stop the leader's machine. No
request fails. The old leader first returns the keys in its memory.`,
		Example:           `  kgs cluster transfer-leader n2`,
		Args:              wantArgs("[ID]"),
		ValidArgsFunction: f.completeFirst(askNodes),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			to := ""
			if len(args) > 0 {
				to = args[0]
			}
			leader, err := s.Transfer(ctx, to)
			if err != nil {
				return err
			}
			answer := struct {
				Leader string `json:"leader"`
			}{leader}
			return s.out.print(answer, func(t *table) { t.row("leader", leader) })
		}),
	}
}

func newClusterClock(f *clientFlags) *cobra.Command {
	var set bool
	cmd := &cobra.Command{
		Use:   "clock",
		Short: "Compare the cluster's clock with those of its nodes, and set it with --set",
		Long: `Show the cluster's clock, which decides when links and tokens expire, and the clocks of
the nodes. Each change moves the cluster's clock forward to the leader's time; it never
goes back. A node whose clock differs from the majority does not lead. But in a cluster
of one or two nodes, or if most clocks are wrong, the cluster's clock can get ahead.

To correct it, first correct the clocks of the nodes and of this machine. Then --set moves
the cluster's clock back. Links and tokens created with a ttl meanwhile last for their
full ttl from now on. If the clock was wrong for an hour, links that seemed to have
expired long ago were deleted; only backups still contain them. Also use --set after
restoring a backup from that time.`,
		Example: `  kgs cluster clock
  kgs cluster clock --set`,
		Args: wantArgs(),
		RunE: f.run(func(ctx context.Context, s *session, _ []string) error {
			if set {
				changed, err := s.SetClock(ctx)
				if err != nil {
					return err
				}
				fmt.Fprintf(s.cmd.ErrOrStderr(), "the cluster's clock is set; %s corrected\n", plural(int(changed), "row"))
			}
			status, err := s.ClusterStatus(ctx)
			if err != nil {
				return err
			}
			return s.out.print(status, func(t *table) { clockTable(t, status) })
		}),
	}
	cmd.Flags().BoolVar(&set, "set", false, "set the cluster's clock back to the current time")
	return cmd
}
