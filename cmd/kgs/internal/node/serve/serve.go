// Package serve is 'kgs serve': it turns settings into a running node and its HTTP server, and
// stops both in order.
//
// The package handles everything that concerns the process rather than the node: signals, notifications to
// systemd, the log, the Go runtime, and the restart after a full disk. It also reloads the settings, the
// certificates and the GeoIP file. 'kgs config print' is here too, because that command must check the
// settings exactly as a start does.
package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/logqueue"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/procs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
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

With --acme-email, the cluster gets and renews certificates for the host of --base-url and
for every domain. The node then also listens on ports 443 and 80.

Clients need tokens. If there is no admin token, the leader creates one, stores it in its
DIR/admin.token, and shows it if stdout is a terminal. With --admin-token-file, the leader
registers that token instead. Once all nodes have --auth on, the cluster records that it
requires tokens, and keeps that rule until all nodes have --auth off. A node that requires
tokens admits a new member only with TLS, or with --insecure.

With --auth local, only clients on other machines or behind a proxy need a token. If the
settings show that such clients reach the node, it does not start, unless the cluster has
recorded that it requires tokens. Without such settings, --auto-init makes local the default.

SIGTERM or Ctrl-C stops the node: it reports that it is not ready, transfers leadership,
accepts no more connections, and answers the requests in flight. A second signal stops the
process immediately. The pid is in DIR/kgs.pid.`,
		Example: `  kgs serve --node-id n1 --data-dir /var/lib/kgs --initial-cluster n1=127.0.0.1:9080`,
		Args: func(cmd *cobra.Command, args []string) error {
			return inWantedLogFormat(cmd, cli.Args()(cmd, args))
		},
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			defer func() { err = f.inLogFormat(err) }()

			if err := nodedir.CheckSystem(); err != nil {
				return err
			}

			cli.OutliveReaders()
			stderr := logqueue.New(cmd.ErrOrStderr(), f.droppedNotice)
			cmd.SetErr(stderr) // cli.Run adds the last line, and flushes the queue

			hangups := catchHangups() // before reading the settings, so that no change is missed
			from, err := settings.Apply(cmd.Flags())
			if err != nil {
				return wrongSetting(err)
			}

			log := f.newLogger("", f.logLevel, stderr)
			audit := f.newLogger("http.audit", "info", stderr) // whatever --log-level says
			captureStandardLog(log)

			faults := &settingFaults{}
			manager, reloader := newServiceManager(log), newReloader(cmd.Flags(), from, log, faults)
			go reloadOn(cmd.Context(), hangups, nil, func(bool) { manager.reloading(reloader.reload) })
			if source, ok := from.Ignored("initial-cluster"); ok {
				log.Info("this node joins a running cluster, so the initial cluster is ignored", "from", source)
			}

			for _, variable := range settings.MisspelledVariables(cmd.Flags()) {
				log.Warn(variable.String())
				if variable.LosesSetting() {
					faults.set(variable.Name, fmt.Errorf("no such setting; did you mean %s?", settings.EnvName(variable.Like.Name)))
				}
			}

			for _, warning := range f.ineffectiveSettings(cmd.Flags(), from) {
				log.Warn(warning)
			}

			p := &process{
				flags:   f,
				version: version,
				stdout:  cmd.OutOrStdout(),
				stderr:  stderr,
				log:     log,
				audit:   audit,
				manager: manager,
				faults:  faults,
			}
			return from.Explain(f.completeAdvice(p.run(cmd.Context())))
		},
	}

	f.register(cmd.Flags())
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return inWantedLogFormat(cmd, wrongSetting(cmd.Parent().FlagErrorFunc()(cmd, err)))
	})
	return cli.AllowOverrides(cmd)
}

// process is one run of 'kgs serve'.
type process struct {
	flags      *nodeFlags
	version    string
	stdout     io.Writer
	stderr     *logqueue.Queue
	log, audit hclog.Logger
	manager    *serviceManager
	faults     *settingFaults

	// Set by run.
	config       cluster.Config
	certificates nodeTLS
	public       []net.Listener // at acmeFlags.addrs
	registry     *prometheus.Registry
	running      context.Context // ends at a signal, or when the node fails or leaves; its cause says which
	stop         context.CancelCauseFunc

	// Reports and metrics use these on other goroutines.
	node           atomic.Pointer[cluster.Node] // nil until it is open
	isBaseURLWrong atomic.Bool
}

// run runs a node until ctx ends or the node fails. It checks the settings before it opens
// anything, and listens on the HTTP port before it opens any files.
func (p *process) run(ctx context.Context) (err error) {
	if p.config, p.certificates, err = p.flags.check(); err != nil {
		return err
	}
	if err := nodedir.MakePrivate(p.flags.dataDir); err != nil {
		return err
	}

	listener, err := listenAddr{"--http-addr", p.flags.httpAddr}.listen()
	if err != nil {
		return err
	}
	defer listener.Close() // does nothing if a server has closed it

	for _, at := range p.flags.acme.addrs() {
		public, err := at.listen()
		if err != nil {
			return err
		}
		defer public.Close()
		p.public = append(p.public, public)
	}

	p.running, p.stop = context.WithCancelCause(ctx)
	defer p.stop(nil)

	if err := p.configure(listener.Addr()); err != nil {
		return err
	}

	procs.AddSpare()
	plan := p.flags.memory.plan(p.log, p.faults)
	p.config.CacheBytes, p.config.LinkCacheBytes = int64(plan.Blocks)<<20, int64(plan.Links)<<20
	plan.Enforce(p.running)
	p.certificates.watch(p.running, p.log.Named("tls"), p.faults)
	endDebug, err := p.flags.startDebug()
	if err != nil {
		return err
	}
	defer endDebug()

	tracer, endTraces, err := p.flags.traces.Start(ctx, p.config.NodeID, p.version, p.log.Named("traces"))
	if err != nil {
		return err
	}
	defer endTraces()

	p.config.Tracer = tracer
	if p.flags.wipeAndRejoin || cluster.RejoinRequested(p.config) {
		if p.config, err = cluster.Rejoin(p.running, p.config); err != nil {
			return err
		}
	}

	err = p.runNode(ctx, listener)
	if errors.As(err, new(*cluster.RefusedError)) {
		burned, unsent := cluster.SettleFloors(ctx, p.config)
		if burned != "" {
			err = fmt.Errorf("%w. Keys burned on the other side: %s", err, burned)
		}
		if unsent != nil {
			// This is not permanent, because the next start tries to send them again.
			return fmt.Errorf("%w. Warning: %w", err, unsent)
		}
	}

	if cluster.IsPermanent(err) {
		return permanentError{err}
	}
	return err
}

// configure connects the configuration of the node to this process: its logs, metrics,
// certificates and end.
func (p *process) configure(httpAddr net.Addr) error {
	p.registry = prometheus.NewRegistry()
	p.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	p.registry.MustRegister(droppedLinesMetric(p.stderr))
	p.certificates.registerMetrics(p.registry)
	p.registerSettingMetrics()
	c := &p.config
	c.HTTPAdvertise = cmp.Or(c.HTTPAdvertise, p.flags.scheme()+httpAddr.String())
	c.Logger = p.log
	c.AuditLogger = p.audit
	c.Registry = p.registry
	c.Reserved, c.Version = httpapi.Reserved, p.version
	c.Fatal = func(err error) { p.stop(fatalError{err}) }
	c.Leave = func() { p.stop(errLeaving) }
	c.Process = p.report
	if p.flags.requiresTokens() {
		c.AdminToken = showAdminToken(p.stdout)
	}
	if p.certificates.cluster != nil {
		c.TLS = p.certificates.cluster
	}

	return cluster.BridgeRaftMetrics(p.registry)
}

// runNode opens the node, serves its requests, and shuts it down.
func (p *process) runNode(ctx context.Context, listener net.Listener) error {
	defer context.AfterFunc(ctx, p.manager.stopping)()

	hadData := nodedir.HasNode(p.flags.dataDir)
	node, listener, err := p.openNode(listener)
	if errors.Is(err, cluster.ErrNoTokens) {
		return wrongSetting(p.flags.localRefusal())
	}
	if err != nil || node == nil {
		return err
	}
	defer listener.Close() // it may be a new one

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

	p.node.Store(node)
	p.checkBaseURL()
	if hadData {
		p.flags.explainDefaultAuth(node.Machine(), p.log)
	}

	endBackups := p.flags.backups.Start(p.running, node, p.log, p.registry)
	go p.warnAboutAddrs(node)
	go warnWithoutLeader(p.running, node.Ready, p.log)
	p.manager.serving()

	var removal error
	err = p.serveHTTP(node, listener, func() { removal = p.awaitRemoval(ctx, node) })
	err = cmp.Or(err, removal)

	p.stop(nil)
	defer reportSlowStop(p.running, p.log, "the disk, the other nodes or a backup")()

	endBackups()
	return p.shutDown(ctx, node, dataDir, err)
}

// awaitRemoval lets the leader remove a node that it has asked to leave, and returns the error
// that says how that has ended. It returns nil if the node stops for another reason.
func (p *process) awaitRemoval(ctx context.Context, node *cluster.Node) error {
	if context.Cause(p.running) != errLeaving {
		return nil
	}

	err := node.Left(ctx)
	if err == nil && ctx.Err() == nil {
		return errNotRemoved
	}
	return err
}

// shutDown closes a node whose server has ended with err. It returns a restartError if the node
// should start again.
func (p *process) shutDown(ctx context.Context, node *cluster.Node, dataDir *os.Root, err error) error {
	if cause := p.fatal(); cause != nil {
		p.log.Error("this node must stop", "error", p.flags.completeAdvice(cause))
		err = cause
	}

	p.log.Info("stopping")
	restart := errors.Is(err, cluster.ErrDiskFull) || errors.Is(err, errNotRemoved)
	if !restart {
		p.manager.stopping()
	}

	closeErr := closeNode(node)
	if ctx.Err() == nil && restart {
		return restartError{err}
	}
	if closeErr != nil {
		return errors.Join(err, closeErr)
	}

	p.log.Info("stopped")
	return errors.Join(err, nodedir.RemovePID(dataDir))
}

// errLeaving means that the cluster continues without this node. errNotRemoved means that it is
// still a member.
var (
	errLeaving    = errors.New("this node was removed from the cluster")
	errNotRemoved = errors.New("this node was asked to leave the cluster, and is still a member")
)

// fatalError is an error after which a node cannot continue.
type fatalError struct{ error }

func (e fatalError) Unwrap() error { return e.error }

// fatal returns the fatalError that has stopped the node, or nil.
func (p *process) fatal() error {
	if cause := context.Cause(p.running); errors.As(cause, new(fatalError)) {
		return cause
	}
	return nil
}

// serveHTTP serves requests until the node stops running, and calls drained when they have ended.
func (p *process) serveHTTP(node *cluster.Node, listener net.Listener, drained func()) error {
	f, config := p.flags, p.config
	api := httpapi.Config{
		Service:     node,
		Auth:        f.auth == "on",
		Local:       f.access() == "local",
		Open:        f.auth == "off",
		BaseURL:     f.baseURL,
		CORSOrigins: f.corsOrigins,
		OwnHosts:    ownHosts(config.HTTPAdvertise),
		Version:     p.version,
		TLS:         p.certificates.serverConfig(),
		Tracer:      config.Tracer,
		Logger:      p.log.Named("http"),
		AuditLogger: p.audit,
		Registry:    p.registry,
		Drained:     drained,
		HandOver: func(drain context.Context) error {
			if cause := p.fatal(); cause != nil {
				return cause
			}
			node.HandOver(drain)
			return nil
		},
	}

	if err := f.limits.applyTo(&api); err != nil {
		return err
	}

	signIn, err := f.signInConfig()
	if err != nil {
		return err
	}

	api.SignIn = signIn
	api.Country = f.geo.watch(p.running, p.log.Named("geoip"), p.faults)
	ports, stopACME, err := p.startACME(node, &api)
	if err != nil {
		return err
	}
	defer stopACME()

	ports = append(ports, httpapi.Port{Listener: listener, TLS: api.TLS})
	api.MaxConns = fitConnections(api.MaxConns*len(ports), p.log) / len(ports)
	server, err := httpapi.New(api)
	if err != nil {
		return err
	}

	p.log.Info("node is up", "node", config.NodeID, "http", config.HTTPAdvertise, "cluster", config.ClusterAdvertise, "version", p.version)
	f.explainTokens(node.Machine().TokensRequired(), node.Machine().Tokens(), p.log)
	defer reportSlowStop(p.running, p.log, "the leadership transfer and the requests in flight")()
	return server.ServePorts(p.running, ports...)
}
