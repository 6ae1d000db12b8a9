// Package serve is 'kgs serve': it turns settings into a running node and its HTTP server, and stops both in order.
//
// It owns what belongs to the process rather than to the node: signals, the reload of settings, certificates and
// countries, notifications for systemd, the garbage collector, and the restart after a full disk. 'kgs config print'
// lives here too, because it must check the settings exactly as a start does.
package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/settings"
	"github.com/kgs-cluster/kgs/httpapi"
)

// NewCommand returns 'kgs serve'. The node reports version as its own.
func NewCommand(version string) *cobra.Command {
	f := &nodeFlags{}
	cmd := &cobra.Command{
		Use:   "serve --node-id ID --data-dir DIR (--initial-cluster ID=HOST:PORT,... | --join HOST:PORT,...)",
		Short: "Run a node",
		Long: `Run a node of a cluster.

Every flag can also be set in the environment (KGS_NODE_ID for --node-id) or in the YAML or
JSON file of --config (a line "heartbeat: 300ms"). Flags take precedence over the
environment, and the environment over the file. 'kgs config print' shows the result.

On SIGHUP, the node reloads the file. log-level changes immediately; the log says which
other changes need a restart. The TLS files and --geoip are reloaded on SIGHUP and when they
change. With Type=notify in its unit, systemd is notified of start, reload and stop.

With --auth on, clients need tokens. Once all nodes have this setting, the cluster keeps it
until all nodes have --auth off. If there is no admin token, the leader creates one, stores it
in its DIR/admin.token, and shows it if stdout is a terminal.

SIGTERM or Ctrl-C stops the node: it reports that it is not ready, transfers leadership,
accepts no more connections, and answers the requests in flight. A second signal ends the
process immediately. The pid is in DIR/kgs.pid.`,
		Example: `  kgs serve --node-id n1 --data-dir /var/lib/kgs --initial-cluster n1=127.0.0.1:9080`,
		Args:    cli.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			cli.OutliveReaders()
			hangups := catchHangups() // before reading the settings, so that no change is missed
			from, err := settings.Apply(cmd.Flags())
			if err != nil {
				return err
			}
			log := newLogger(f, cmd.ErrOrStderr())
			manager, reloader := newServiceManager(log), newReloader(cmd.Flags(), from, log)
			go onHangup(cmd.Context(), hangups, func() { manager.reloading(reloader.reload) })
			if source, ok := from.Ignored("initial-cluster"); ok {
				log.Info("this node joins a running cluster, so the initial cluster is ignored", "from", source)
			}
			for _, warning := range settings.MisspelledVariables(cmd.Flags()) {
				log.Warn(warning)
			}
			return from.Explain(run(cmd.Context(), f, version, cmd.OutOrStdout(), cmd.ErrOrStderr(), log, manager))
		},
	}
	f.register(cmd.Flags())
	return cmd
}

// run runs a node until ctx ends or the node fails. It checks the settings before it opens anything, and
// listens on the HTTP port before it opens any files.
func run(ctx context.Context, f *nodeFlags, version string, stdout, stderr io.Writer, log hclog.Logger, manager *serviceManager) error {
	config, certificates, err := f.check()
	if err != nil {
		return err
	}
	if err := nodedir.MakePrivate(f.dataDir); err != nil {
		return err
	}
	listener, err := listenHTTP(f.httpAddr)
	if err != nil {
		return err
	}
	if config.HTTPAdvertise == "" {
		config.HTTPAdvertise = f.scheme() + listener.Addr().String()
	}

	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	if err := cluster.BridgeRaftMetrics(registry); err != nil {
		return errors.Join(err, listener.Close())
	}
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	tuneMemory(running, memoryFor(f.cacheMiB))
	config.Logger, config.AuditLogger = log, newAuditLogger(f, stderr)
	config.Registry = registry
	config.Reserved = httpapi.Reserved
	config.Version = version
	if f.auth == "on" {
		config.AdminToken = showAdminToken(stdout)
	}
	if certificates.cluster != nil {
		config.TLS = certificates.cluster
	}
	certificates.registerMetrics(registry)
	certificates.watch(running, log.Named("tls"))
	config.Fatal = func(err error) { stop(fatalError{err}) }
	config.Leave = func() { stop(errLeaving) }
	endDebug, err := f.startDebug()
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	defer endDebug()
	tracer, endTraces, err := f.traces.Start(ctx, config.NodeID, version, log.Named("traces"))
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	defer endTraces()
	config.Tracer = tracer

	if f.wipeAndRejoin {
		if config, err = cluster.Rejoin(running, config); err != nil {
			return errors.Join(err, listener.Close())
		}
	}
	defer context.AfterFunc(ctx, manager.stopping)()
	node, listener, err := openNode(running, config, listener, certificates.serverConfig(), manager)
	if err != nil || node == nil {
		return err
	}
	defer listener.Close() // does nothing if Serve has closed it
	dataDir, err := node.OpenDataDir()
	if err == nil {
		defer dataDir.Close()
		err = nodedir.WritePID(dataDir)
	}
	if errors.Is(err, syscall.ENOSPC) { // the space was used up again
		return restartError{errors.Join(err, closeNode(node))}
	}
	if err != nil {
		return errors.Join(err, node.Close())
	}

	endBackups := f.backups.Start(running, node, log, registry)
	go warnWithoutLeader(running, node.Ready, log)
	manager.serving()
	err = serveHTTP(running, f, config, node, listener, certificates.serverConfig())
	if context.Cause(running) == errLeaving && err == nil {
		if err = node.Left(ctx); err == nil && ctx.Err() == nil {
			err = errNotRemoved
		}
	}

	stop(nil)
	defer reportSlowStop(running, log, "the disk, the other nodes or a backup")()
	endBackups()
	if cause := context.Cause(running); errors.As(cause, new(fatalError)) {
		log.Error("this node must stop", "error", cause)
		err = cause
	}
	log.Info("stopping")
	restart := errors.Is(err, cluster.ErrDiskFull) || errors.Is(err, errNotRemoved)
	if !restart {
		manager.stopping()
	}
	closeErr := closeNode(node)
	if ctx.Err() == nil && restart {
		return restartError{err}
	}
	if closeErr != nil {
		return errors.Join(err, closeErr)
	}
	log.Info("stopped")
	return errors.Join(err, nodedir.RemovePID(dataDir))
}

// errLeaving means that the cluster continues without this node. errNotRemoved means that it is still a
// member.
var (
	errLeaving    = errors.New("this node was removed from the cluster")
	errNotRemoved = errors.New("this node was asked to leave the cluster, and is still a member")
)

// fatalError is an error after which a node cannot continue.
type fatalError struct{ err error }

func (e fatalError) Error() string { return e.err.Error() }
func (e fatalError) Unwrap() error { return e.err }

// serveHTTP serves requests until ctx ends.
func serveHTTP(ctx context.Context, f *nodeFlags, config cluster.Config, node *cluster.Node, listener net.Listener, tlsConfig *tls.Config) error {
	api := httpapi.Config{
		Service:     node,
		Auth:        f.auth == "on",
		BaseURL:     f.baseURL,
		CORSOrigins: f.corsOrigins,
		OwnHosts:    ownHosts(config.HTTPAdvertise),
		Version:     config.Version,
		TLS:         tlsConfig,
		Tracer:      config.Tracer,
		Logger:      config.Logger.Named("http"),
		AuditLogger: config.AuditLogger,
		Registry:    config.Registry.(*prometheus.Registry),
		HandOver: func(drain context.Context) error {
			if cause := context.Cause(ctx); errors.As(cause, new(fatalError)) {
				return cause
			}
			node.HandOver(drain)
			return nil
		},
	}
	if err := f.limits.applyTo(&api); err != nil {
		return err
	}
	api.Country = f.geo.watch(ctx, config.Logger.Named("geoip"))
	api.MaxConns = fitConnections(api.MaxConns, config.Logger)
	server, err := httpapi.New(api)
	if err != nil {
		return err
	}
	config.Logger.Info("node is up", "node", config.NodeID, "http", config.HTTPAdvertise,
		"cluster", config.ClusterAdvertise, "version", config.Version)
	f.explainTokens(node, config.Logger)
	defer reportSlowStop(ctx, config.Logger, "the leadership transfer and the requests in flight")()
	return server.Serve(ctx, listener)
}

// listenHTTP listens on addr. Its errors say what to do.
func listenHTTP(addr string) (net.Listener, error) {
	listener, err := net.Listen("tcp", addr)
	switch {
	case err == nil:
		return listener, nil
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("HTTP address %s is in use: stop the program that listens there, or choose another address with --http-addr", addr)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("this user is not allowed to listen on HTTP address %s: choose a port above 1023 with --http-addr", addr)
	}
	return nil, fmt.Errorf("HTTP address %s: %w; choose an address of this machine with --http-addr", addr, err)
}

// newAuditLogger returns a logger whose level does not depend on --log-level.
func newAuditLogger(f *nodeFlags, w io.Writer) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{Name: "http.audit", Level: hclog.Info, JSONFormat: f.logFormat == "json", Output: w})
}

func newLogger(f *nodeFlags, w io.Writer) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{
		Level:      hclog.LevelFromString(f.logLevel),
		JSONFormat: f.logFormat == "json",
		Output:     w,
	})
}
