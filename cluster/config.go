package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Config is what a node needs to know. Fields without "required" have a default.
type Config struct {
	NodeID  string // required: unique in the cluster; an empty directory can reuse it once the old member is replaced
	DataDir string // required: not shared with another node

	ClusterAddr      string // host:port to listen on for raft and internal RPC; default 127.0.0.1:9080
	ClusterAdvertise string // host:port under which the others reach it; default ClusterAddr
	HTTPAdvertise    string // URL of the HTTP front end, for clients and the status

	// Exactly one of these two says how a node without state finds its cluster.
	// Once there is state, they only help to find members that have moved.
	InitialCluster map[string]string // node id -> host:port, the same on all initial nodes; if their cluster exists, the node joins it
	Join           []string          // host:port of members of a running cluster
	NonVoter       bool              // with Join: stay a read replica

	// Keyspace is the first key space of a new cluster; default base62, 6
	// characters. It is ignored once the cluster is formed.
	Keyspace keyspace.Space

	BufferMin int // minimum size of the leader's buffer, in keys; default 10,000
	BufferMax int // maximum size; default 1,000,000

	// NoJumps makes a new term continue at the next unused key instead of a random distance
	// ahead, and restores and recoveries assume the same of lost logs. It is for tests, in
	// which jumps would hide faults that issue a key twice. All nodes that ever belong to a
	// cluster need the same value.
	NoJumps bool

	// CacheBytes is the size of the cache for blocks of the state's files; default 64 MiB.
	// Lookups are much slower if the files' indexes and filters do not fit: allow 3 bytes per
	// link.
	CacheBytes int64
	// LinkCacheBytes is the size of the cache from which redirects are fastest; default 32 MiB.
	// A link takes about 50 bytes and its URL. Both caches take memory only as they fill.
	LinkCacheBytes int64

	// Reserved words are never handed out as keys, in any key space: the front
	// end's own routes.
	Reserved []string

	Heartbeat time.Duration // a follower that hears nothing for this long starts an election; default DefaultHeartbeat
	Election  time.Duration // how long a candidate waits for votes at first; default DefaultHeartbeat, or the heartbeat if that is longer

	// RemoveDeadAfter is how long a member may be unreachable before the leader removes it,
	// provided that three voters and a healthy majority remain. Use the same value on all
	// nodes: at least a minute, or 0 for never.
	RemoveDeadAfter time.Duration

	SnapshotInterval  time.Duration // the node checks every one to two intervals whether a snapshot is due; default 10 s
	SnapshotThreshold uint64        // number of new log entries that trigger a snapshot; the default depends on their size
	TrailingLogs      uint64        // log entries retained after a snapshot, for followers that lag; default: likewise

	Version  string                // shown in the status
	Logger   hclog.Logger          // nil: the node logs nothing
	Registry prometheus.Registerer // metrics go here; nil: nowhere
	Network  Network               // default TCP
	TLS      Credentials           // of the cluster port, for this node and all others; nil: no TLS
	Disk     Disk                  // default the operating system's
	Tracer   trace.Tracer          // of requests that the front end traces; nil: none
	Now      func() time.Time      // the time for log entries; default time.Now

	// AuditLogger logs the changes of access that this node makes: nodes that join, admin
	// tokens, and whether the cluster requires tokens; default Logger with the name audit.
	AuditLogger hclog.Logger

	// AdminToken, if not nil, makes this node require tokens. Once all members do, the cluster
	// does too. The node calls it with the text and the file of each admin token that it
	// creates.
	AdminToken func(text, file string)

	// Fatal is called once when the node cannot go on: its state may no longer
	// be trusted, its disk hangs, or it was removed. The process should exit. Until then, one
	// check of Ready is Failed, so that load balancers drop the node. Default: an error to Logger.
	Fatal func(error)

	// Leave is called when this node is about to be removed from the cluster: the
	// process should end its requests and call Left. nil: there are none.
	Leave func()

	// Issued, if not nil, is called with the keys that this node as the leader hands out for
	// TakeKeys of any node, except those with an idempotency key, which the log records. It
	// must not block. The simulation uses it to tell keys that a leader lost from those whose
	// answer was lost.
	Issued func(keyspace string, keys *pb.Grant)

	// Only tests set these: wrapFSM and wrapLog slow the state machine and the log down, and
	// commands replaces fsm.Version to simulate an older build.
	wrapFSM  func(raft.BatchingFSM) raft.BatchingFSM
	wrapLog  func(raft.LogStore) raft.LogStore
	commands uint32
}

// ValidNodeID reports whether id is a valid node id. Valid ids are safe as file names.
func ValidNodeID(id string) bool { return peers.ValidID(id) }

// DefaultHeartbeat outlasts the stalls of up to 600 ms that are common on busy hosts. If the
// leader's process dies, followers do not wait for this timeout; they probe its port.
const DefaultHeartbeat = 900 * time.Millisecond

// withDefaults fills in what was left out.
func (c Config) withDefaults() Config {
	c.ClusterAddr = cmp.Or(c.ClusterAddr, "127.0.0.1:9080")
	c.ClusterAdvertise = cmp.Or(c.ClusterAdvertise, c.ClusterAddr)
	c.Keyspace = cmp.Or(c.Keyspace, keyspace.Space{Alphabet: keyspace.Base62, Length: 6})
	c.BufferMin = cmp.Or(c.BufferMin, 10_000)
	c.BufferMax = cmp.Or(c.BufferMax, max(1_000_000, c.BufferMin))
	c.Heartbeat = cmp.Or(c.Heartbeat, min(DefaultHeartbeat, cmp.Or(c.Election, DefaultHeartbeat)))
	c.Election = cmp.Or(c.Election, max(DefaultHeartbeat, c.Heartbeat))
	c.SnapshotInterval = cmp.Or(c.SnapshotInterval, 10*time.Second)
	c.Version = cmp.Or(c.Version, "dev")
	c.commands = cmp.Or(c.commands, fsm.Version)
	c.Network = cmp.Or[Network](c.Network, TCP{})
	c.Disk = cmp.Or[Disk](c.Disk, osDisk{})
	c.Logger = cmp.Or(c.Logger, hclog.NewNullLogger())
	if c.AuditLogger == nil {
		c.AuditLogger = c.Logger.Named("audit")
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Fatal == nil {
		logger := c.Logger
		c.Fatal = func(err error) { logger.Error("the node cannot go on", "error", err) }
	}

	return c
}

// Validate reports all faults at once, each with what to do.
func (c Config) Validate() error {
	c = c.withDefaults()
	var faults []error
	fault := func(format string, args ...any) { faults = append(faults, fmt.Errorf(format, args...)) }
	if !ValidNodeID(c.NodeID) {
		fault("node id %q: use 1 to 63 letters, digits, dots, dashes or underscores", c.NodeID)
	}
	if c.DataDir == "" {
		fault("no data directory: name one that belongs to this node alone")
	}

	for name, addr := range map[string]string{"cluster address": c.ClusterAddr, "advertised cluster address": c.ClusterAdvertise} {
		if err := peers.CheckAddr(addr); err != nil {
			fault("%s %q: %v", name, addr, err)
		}
	}

	if host, _, err := net.SplitHostPort(c.ClusterAdvertise); err == nil {
		if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
			fault("advertised cluster address %q: the other nodes cannot dial it; advertise a name or address of this machine", c.ClusterAdvertise)
		}
	}

	if len(c.InitialCluster) > 0 && len(c.Join) > 0 {
		fault("both an initial cluster and nodes to join: set the initial cluster to form a new cluster, or the nodes to join an existing one")
	}
	if len(c.InitialCluster) == 0 && len(c.Join) == 0 {
		fault("neither an initial cluster nor nodes to join: give one of them")
	}

	if len(c.InitialCluster) > 0 {
		if addr, ok := c.InitialCluster[c.NodeID]; !ok {
			fault("node id %q is not in the initial cluster (%s): correct one of them", c.NodeID, c.initialCluster())
		} else if addr != c.ClusterAdvertise && !c.hasJoined() { // a member may have moved
			fault("the initial cluster has %s at %s, but this node advertises %s: correct one of them", c.NodeID, addr, c.ClusterAdvertise)
		}
		if c.NonVoter {
			fault("a node of the initial cluster is a voter: join a running cluster to be a non-voter")
		}
	}

	if err := c.Keyspace.Validate(); err != nil {
		faults = append(faults, err)
	}
	if c.BufferMin < 1 || c.BufferMax < c.BufferMin {
		fault("buffer of %d to %d keys: the minimum must be at least 1 and must not exceed the maximum", c.BufferMin, c.BufferMax)
	}

	for name, d := range map[string]time.Duration{"heartbeat": c.Heartbeat, "election": c.Election} {
		if d < 20*time.Millisecond || d > time.Minute {
			fault("%s %s: choose 20ms to 1m", name, d)
		}
	}

	if c.Election < c.Heartbeat {
		fault("election %s is shorter than heartbeat %s", c.Election, c.Heartbeat)
	}
	if c.RemoveDeadAfter < 0 || c.RemoveDeadAfter > 0 && c.RemoveDeadAfter < time.Minute {
		fault("dead nodes removed after %s: choose 1m or more, so that a node has time to restart, or 0 for never", c.RemoveDeadAfter)
	}
	return errors.Join(faults...)
}

// hasJoined reports whether the data directory belongs to a cluster, or has replaced one that did.
func (c Config) hasJoined() bool {
	name, _ := identity.Read(c.Disk.Files(), c.DataDir) // Open reports an error
	return name.Cluster != "" || name.Replaces != ""
}

// initialCluster is the list in a form that is the same on every node.
func (c Config) initialCluster() string {
	var pairs []string
	for id, addr := range c.InitialCluster {
		pairs = append(pairs, id+"="+addr)
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}
