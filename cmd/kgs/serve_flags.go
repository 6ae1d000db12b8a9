package main

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi"
)

// serveFlags are the settings of a node as given by the user.
type serveFlags struct {
	nodeID, dataDir               string
	httpAddr, httpAdvertise       string
	clusterAddr, clusterAdvertise string
	initialCluster                string
	join                          []string
	nonVoter, wipeAndRejoin       bool
	bufferMin, bufferMax          int
	cacheMiB                      int
	heartbeat, election           time.Duration
	removeDeadAfter               time.Duration
	baseURL                       string
	auth                          string
	corsOrigins                   []string
	logLevel, logFormat           string
	config                        string
	insecure                      bool
	otlpEndpoint, debugAddr       string
	backupDir                     string
	backupInterval                time.Duration
	backupKeep                    int
	backupStore                   backupStore
	s3                            s3Flags
	auditLog                      hclog.Logger
	geo                           geoFlag
	tls                           tlsFlags
	limits                        limitFlags
}

func (f *serveFlags) register(flags *pflag.FlagSet) {
	flags.SortFlags = false
	flags.StringVar(&f.nodeID, "node-id", "", "id of this node, unique in the cluster, such as n1")
	flags.StringVar(&f.dataDir, "data-dir", "", "data `DIR`, not shared with other nodes; created if missing")
	flags.StringVar(&f.httpAddr, "http-addr", "127.0.0.1:8080", "`HOST:PORT` on which to listen for clients")
	flags.StringVar(&f.httpAdvertise, "http-advertise", "", "`URL` at which clients reach this node (default: from --http-addr)")
	flags.StringVar(&f.clusterAddr, "cluster-addr", "127.0.0.1:9080", "`HOST:PORT` on which to listen for other nodes")
	flags.StringVar(&f.clusterAdvertise, "cluster-advertise", "", "`HOST:PORT` at which other nodes reach this one (default: --cluster-addr; if that means all interfaces, its entry in --initial-cluster)")
	flags.StringVar(&f.initialCluster, "initial-cluster", "", "all nodes of a new cluster, as n1=`HOST:PORT,...`; the same on each node, and ignored once the node has data")
	flags.StringSliceVar(&f.join, "join", nil, "`HOST:PORT,...` of members of a running cluster to join")
	flags.BoolVar(&f.nonVoter, "non-voter", false, "with --join: stay a read replica without a vote")
	flags.BoolVar(&f.wipeAndRejoin, "wipe-and-rejoin", false, "if the data directory is damaged, old or removed: have the cluster replace this node, and move the data to DIR/damaged-TIME; refused if it is sound")
	flags.IntVar(&f.bufferMin, "buffer-min", 10_000, "minimum number of keys that a leader buffers")
	flags.IntVar(&f.bufferMax, "buffer-max", 0, "maximum number of keys that a leader buffers (default 1000000)")
	flags.IntVar(&f.cacheMiB, "cache-mib", defaultCacheMiB, "size of the block cache in MiB; with more than 20 million links, allow 3 per million")
	flags.DurationVar(&f.heartbeat, "heartbeat", cluster.DefaultHeartbeat, "heartbeat timeout, 20ms to 1m: a follower that hears nothing from the leader for one to two of these starts an election; increase it on machines that stall for longer")
	flags.DurationVar(&f.election, "election", cluster.DefaultHeartbeat, "how long a candidate waits for votes; from --heartbeat to 1m")
	flags.DurationVar(&f.removeDeadAfter, "remove-dead-after", 0, "how long a node may be unreachable before the leader removes it, if 3 voters and a healthy majority remain; at least 1m, and the same on all nodes; 0: never remove")
	flags.StringVar(&f.baseURL, "base-url", "", "`URL` with which short links start, such as https://s.example/go (default: scheme and host of each request)")
	authFlag(flags, &f.auth)
	flags.StringSliceVar(&f.corsOrigins, "cors-origins", nil, "`ORIGIN,...` of web pages that may use the API, such as https://app.example.org, or *; needs --auth on (default none)")
	f.tls.register(flags)
	flags.StringVar(&f.logLevel, "log-level", "info", "debug, info, warn or error")
	flags.StringVar(&f.logFormat, "log-format", "text", "text or json")
	flags.StringVar(&f.config, configFlag, "", "YAML or JSON `FILE` with settings, such as \"node-id: n1\" for --node-id n1")
	flags.StringVar(&f.backupDir, "backup-dir", "", "`DIR` or s3://BUCKET/PATH to which this node writes backups of the cluster")
	flags.DurationVar(&f.backupInterval, "backup-interval", 24*time.Hour, "interval between backups")
	flags.IntVar(&f.backupKeep, "backup-keep", 7, "number of backups to keep")
	f.s3.register(flags)
	f.limits.register(flags)
	f.geo.register(flags)
	flags.StringVar(&f.otlpEndpoint, "otlp-endpoint", "", "`URL` of an OpenTelemetry collector for traces over HTTP, such as http://127.0.0.1:4318 (default: OTEL_EXPORTER_OTLP_ENDPOINT; no traces without either)")
	flags.StringVar(&f.debugAddr, "debug-addr", "", "loopback `HOST:PORT` on which to serve Go profiles, such as 127.0.0.1:6060 (default: not served)")
	flags.BoolVar(&f.insecure, "insecure", false, "allow addresses that other machines can reach without TLS")
	spell(flags)
}

// cluster returns the configuration of the node. It reports all mistakes at once.
func (f *serveFlags) cluster() (cluster.Config, error) {
	if f.httpAdvertise != "" && !strings.Contains(f.httpAdvertise, "://") {
		f.httpAdvertise = f.scheme() + f.httpAdvertise // accept HOST:PORT, like --http-addr
	}
	c := cluster.Config{
		NodeID: f.nodeID, DataDir: f.dataDir,
		ClusterAddr: f.clusterAddr, ClusterAdvertise: f.clusterAdvertise, HTTPAdvertise: f.httpAdvertise,
		Join: f.join, NonVoter: f.nonVoter,
		Keyspace:  keyspace.Space{Alphabet: keyspace.Base62, Length: 6},
		BufferMin: f.bufferMin, BufferMax: f.bufferMax, CacheBytes: int64(f.cacheMiB) << 20,
		Heartbeat: unlessDefault(f.heartbeat), Election: unlessDefault(f.election), RemoveDeadAfter: f.removeDeadAfter,
		Version: buildVersion(),
	}
	if f.bufferMax == 0 {
		c.BufferMax = max(1_000_000, f.bufferMin)
	}
	members, err := parseMembers(f.initialCluster)
	c.InitialCluster = members
	if c.ClusterAdvertise == "" {
		c.ClusterAdvertise = c.ClusterAddr
		if listed := members[f.nodeID]; listed != "" && unspecified(c.ClusterAddr) {
			c.ClusterAdvertise = listed
		}
	}
	if err == nil {
		err = f.checkNode(c)
	}
	return c, errors.Join(err, f.checkAddrs(), checkCache(f.cacheMiB), f.checkHTTP(), f.checkURLs(), f.tls.check(), f.checkExposure(), checkAuth(f.auth), f.checkCORS(), f.checkLog(), f.checkBackups(), f.limits.check(), f.checkOTLP(), f.checkDebug())
}

// scheme returns the URL scheme of the HTTP port.
func (f *serveFlags) scheme() string {
	if f.tls.forHTTP() {
		return "https://"
	}
	return "http://"
}

// parseMembers parses n1=HOST:PORT,n2=HOST:PORT.
func parseMembers(list string) (map[string]string, error) {
	members := map[string]string{}
	if list == "" {
		return members, nil
	}
	for item := range strings.SplitSeq(strings.TrimSuffix(strings.TrimSpace(list), ","), ",") {
		id, addr, ok := strings.Cut(strings.TrimSpace(item), "=")
		if _, twice := members[id]; twice {
			return nil, fmt.Errorf("--initial-cluster contains %s twice", id)
		}
		if !ok || !cluster.ValidNodeID(id) || !hasPort(addr) {
			return nil, fmt.Errorf("--initial-cluster %q: want ID=HOST:PORT, separated by commas", list)
		}
		for other, same := range members {
			if same == addr {
				return nil, fmt.Errorf("--initial-cluster has %s and %s at the same address %s", other, id, addr)
			}
		}
		members[id] = addr
	}
	return members, nil
}

func (f *serveFlags) checkHTTP() error {
	if f.httpAdvertise == "" && unspecified(f.httpAddr) {
		return fmt.Errorf("--http-addr %s is not an address that clients can connect to: set the URL of this node with --http-advertise", f.httpAddr)
	}
	return nil
}

// checkURLs lets package httpapi validate the flags that it will use.
func (f *serveFlags) checkURLs() error {
	var faults []error
	for _, of := range []struct {
		flag string
		api  httpapi.Config
	}{{"--base-url", httpapi.Config{BaseURL: f.baseURL}}, {"--http-advertise", httpapi.Config{BaseURL: f.httpAdvertise}}} {
		of.api.Service = (*cluster.Node)(nil) // only has to be set
		if err := of.api.Validate(); err != nil {
			faults = append(faults, fmt.Errorf("%s: %w", of.flag, err))
		}
	}
	return errors.Join(faults...)
}

// ownHosts returns the host of the URL at which clients reach the node.
func ownHosts(advertised string) []string {
	if u, err := url.Parse(advertised); err == nil && u.Host != "" {
		return []string{u.Host}
	}
	return nil
}

// authFlag adds the flag --auth, for serve and dev.
func authFlag(flags *pflag.FlagSet, into *string) {
	flags.StringVar(into, "auth", "off", "on or off: whether clients need tokens, see 'kgs help token'; the same on every node")
}

func checkAuth(auth string) error {
	if auth != "on" && auth != "off" {
		return fmt.Errorf("--auth %q: want on or off", auth)
	}
	return nil
}

func (f *serveFlags) checkCORS() error {
	for _, origin := range f.corsOrigins {
		if !httpapi.ValidOrigin(origin) {
			return fmt.Errorf("--cors-origins %q: want origins such as https://app.example.org, separated by commas, or *", origin)
		}
	}
	if len(f.corsOrigins) > 0 && f.auth != "on" {
		return errors.New("--cors-origins needs --auth on: without tokens, every page of these origins could change everything")
	}
	return nil
}

// checkExposure refuses addresses that other machines can reach without TLS, unless --insecure allows them.
func (f *serveFlags) checkExposure() error {
	if f.insecure {
		return nil
	}
	for _, listen := range []struct {
		flag, addr string
		protected  bool
	}{{"--http-addr", f.httpAddr, f.tls.forHTTP()}, {"--cluster-addr", f.clusterAddr, f.tls.forCluster()}} {
		host, _, err := net.SplitHostPort(listen.addr)
		if err == nil && !listen.protected && !loopback(host) {
			return fmt.Errorf("%s %s can be reached from other machines and is not protected by TLS: use 127.0.0.1, set --tls-cert, --tls-key and --tls-ca (see 'kgs help tls init'), or add --insecure if you trust the whole network", listen.flag, listen.addr)
		}
	}
	return nil
}

// loopback reports whether only this machine can reach host. Names other than localhost may resolve to any
// address.
func loopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.Unmap().IsLoopback()
}

// unspecified reports whether the address means all interfaces, so that clients cannot connect to it.
func unspecified(hostPort string) bool {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		return false
	}
	addr, err := netip.ParseAddr(host)
	return host == "" || err == nil && addr.IsUnspecified()
}

func (f *serveFlags) checkLog() error {
	var faults []error
	if level := hclog.LevelFromString(f.logLevel); level == hclog.NoLevel || level == hclog.Off {
		faults = append(faults, fmt.Errorf("--log-level %q: want debug, info, warn or error", f.logLevel))
	}
	if f.logFormat != "text" && f.logFormat != "json" {
		faults = append(faults, fmt.Errorf("--log-format %q: want text or json", f.logFormat))
	}
	return errors.Join(faults...)
}

// unlessDefault returns 0 for the default, so that package cluster derives each timeout from the other one.
func unlessDefault(d time.Duration) time.Duration {
	if d == cluster.DefaultHeartbeat {
		return 0
	}
	return d
}
