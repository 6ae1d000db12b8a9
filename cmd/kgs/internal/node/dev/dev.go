// Package dev is 'kgs dev'. It runs a cluster on this machine, with one 'kgs serve' process for each node,
// and restarts any node that dies. It controls the nodes only from outside: it sets their flags, reads their
// logs and calls their HTTP API.
package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/memory"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// config configures a cluster on this machine.
type config struct {
	nodes                 int
	httpPort, clusterPort int
	dataDir               string // "": a temporary directory
	temporary             bool   // dataDir is deleted at the end
	restartAfter          time.Duration
	auth                  string // on, off, or "" if unset
	tls                   bool
	memoryMiB             int    // of all nodes together
	binary                string // path of kgs
	out                   cli.Output
	stderr                io.Writer
}

const maxNodes = 9

// NewCommand returns 'kgs dev'. serveFlags are the flags of 'kgs serve'.
func NewCommand(serveFlags *pflag.FlagSet) *cobra.Command {
	c := config{}
	var as cli.Format
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a cluster on this machine to try kgs",
		Long: `Run a cluster on this machine to try kgs. Each node is a separate process: n1 listens on
--http-port, n2 on the next port, and so on. A node that dies is restarted. Ctrl-C stops
the cluster and, without --data-dir, deletes its data. A node that you remove from the
cluster stays stopped. With three nodes or more, n2 starts as the leader, so that you can
kill the leader and keep using n1.

The data, log and pid of each node are in DIR/n1, DIR/n2 and so on. With the same
--data-dir, the cluster continues where it stopped. Settings of 'kgs serve' that can be
the same for all nodes, such as KGS_CORS_ORIGINS, are read from the environment.`,
		Example: `  kgs dev
  kgs dev --nodes 5 --data-dir dev --auth on --tls`,
		Args: cli.Args(),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if err := cmp.Or(nodedir.CheckSystem(), cli.RefuseEmpty(cmd, "data-dir")); err != nil { // the default is deleted at exit
				return err
			}

			cli.OutliveReaders()
			if c.binary, err = os.Executable(); err != nil {
				return err
			}

			c.out, c.stderr = as.Output(cmd), cmd.ErrOrStderr()
			if err := c.chooseMemory(cmd.Flags()); err != nil {
				return err
			}
			if ignored := ignoredSettings(serveFlags); len(ignored) > 0 {
				fmt.Fprintf(c.stderr, "kgs dev ignores %s: it chooses these settings itself\n", strings.Join(ignored, ", "))
			}
			if err := (settings.Sources{}).SetFromEnv(cmd.Flags(), "auth"); err != nil {
				return err
			}
			return run(cmd.Context(), c, cmd.Flags().Changed)
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.IntVar(&c.nodes, "nodes", 3, "number of nodes")
	flags.IntVar(&c.httpPort, "http-port", 8080, "HTTP port of n1; the other nodes use the next ones")
	flags.IntVar(&c.clusterPort, "cluster-port", 9080, "cluster port of n1; the other nodes use the next ones")
	flags.StringVar(&c.dataDir, "data-dir", "", "`DIR` for all data (default: a temporary directory, deleted at exit)")
	flags.BoolVar(&c.tls, "tls", false, "use TLS between the nodes, and HTTPS, with a new CA in DIR/tls")
	flags.DurationVar(&c.restartAfter, "restart-after", 3*time.Second, "how long to wait before restarting a dead node; 0: never restart")
	flags.IntVar(&c.memoryMiB, "memory-mib", 0, "memory of all nodes together in MiB (default: as for one node of 'kgs serve')")
	settings.AuthFlag(flags, &c.auth)
	as.Register(flags)
	return cli.AllowOverrides(cmd)
}

// chooseMemory takes the budget from the flag, the environment or the machine.
func (c *config) chooseMemory(flags *pflag.FlagSet) error {
	if err := (settings.Sources{}).SetFromEnv(flags, "memory-mib"); err != nil {
		return err
	}
	if c.memoryMiB != 0 {
		return memory.CheckBudget("--memory-mib", c.memoryMiB)
	}
	budget, err := memory.Detect()
	if err != nil {
		fmt.Fprintf(c.stderr, "kgs dev cannot read the cgroup's memory limit (%v): if there is one, set --memory-mib\n", err)
	}
	c.memoryMiB = budget.MiB
	return nil
}

// run runs the cluster until ctx ends. changed reports whether a flag was given.
func run(ctx context.Context, c config, changed func(flag string) bool) (err error) {
	if c.dataDir == "" {
		if c.dataDir, err = os.MkdirTemp("", "kgs-dev-"); err != nil {
			return err
		}
		c.temporary = true
		defer func() { err = c.deleteData(err) }()
	} else if err := os.MkdirAll(c.dataDir, 0o700); err != nil {
		return fmt.Errorf("--data-dir: %w", err)
	}

	if err := c.loadLayout(changed); err != nil {
		return err
	}
	if err := c.validate(); err != nil {
		return err
	}
	if err := c.createCerts(); err != nil {
		return err
	}

	nodes := c.layout()
	if err := checkPorts(nodes); err != nil {
		return err
	}
	if err := c.saveLayout(); err != nil {
		return err
	}

	s := newSupervisor(nodes, c.restartAfter, c.stderr, func(n node) (process, error) {
		return startNode(c.binary, n, c.stderr)
	})
	return s.run(ctx, func(ctx context.Context) error { return c.welcome(ctx, s) })
}

const keepDataHint = `To keep the data, start with --data-dir DIR, or make run ARGS="--data-dir DIR".`

// deleteData deletes the temporary directory after the cluster has ended with err. It keeps the
// directory if err refers to a log in it.
func (c config) deleteData(err error) error {
	if errors.As(err, new(cli.MultilineError)) {
		return err
	}
	started := nodedir.HasNode(filepath.Join(c.dataDir, nodeName(0)))
	if failed := os.RemoveAll(c.dataDir); failed != nil {
		return errors.Join(err, failed)
	}
	if started {
		fmt.Fprintf(c.stderr, "Deleted %s with all keys and links.\n%s\n", c.dataDir, keepDataHint)
	}
	return err
}

// ignoredSettings returns the settings in the environment that dev does not pass on to the nodes.
func ignoredSettings(serveFlags *pflag.FlagSet) (names []string) {
	serveFlags.VisitAll(func(flag *pflag.Flag) {
		if name := settings.EnvName(flag.Name); flag.Name != "auth" &&
			flag.Name != "memory-mib" &&
			os.Getenv(name) != "" &&
			!slices.Contains(sharedSettings, name) {
			names = append(names, name)
		}
	})
	return names
}

func (c config) validate() error {
	if c.nodes < 1 || c.nodes > maxNodes {
		return fmt.Errorf("--nodes %d: want 1 to %d", c.nodes, maxNodes)
	}

	for flag, port := range map[string]int{"--http-port": c.httpPort, "--cluster-port": c.clusterPort} {
		if port < 1 || port+c.nodes-1 > 65535 {
			return fmt.Errorf("%s %d: want a port from 1 to %d", flag, port, 65535-c.nodes+1)
		}
	}

	if c.httpPort < c.clusterPort+c.nodes && c.clusterPort < c.httpPort+c.nodes {
		return fmt.Errorf("--http-port %d and --cluster-port %d are too close: %d nodes need that many ports from each", c.httpPort, c.clusterPort, c.nodes)
	}
	if c.restartAfter < 0 {
		return fmt.Errorf("--restart-after %s: want 0 (never) or more", c.restartAfter)
	}
	return settings.CheckAuth(c.auth)
}
