package mistakes

import (
	"net"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// machine is a computer with the settings of a node. Its fields are guarded by world.mu. The
// admin may read cfg and name without it, because nobody else changes them.
type machine struct {
	name     string // on the network, and in the trace
	cfg      cluster.Config
	disk     *disk
	standing standing
	since    time.Time // of the standing
	process  *process  // the last one, which may be dead; nil once the admin has stopped it
	ends     int       // of processes by themselves, since the admin started one
	cut      bool      // from all other machines

	// ownBooks is set while it serves a history of its own.
	ownBooks *books
	// reported is set if the last process that was refused has left no keys for the cluster to burn.
	reported bool
	// leased bounds the keys that its clients and its buffers have leased since the mistake began.
	leased uint64
	// recovered has the counts of each key space after its last recovery.
	recovered map[string]fsm.KeyCounts
}

func (m *machine) id() string     { return m.cfg.NodeID }
func (m *machine) addr() string   { return m.cfg.ClusterAddr }
func (m *machine) isVoter() bool  { return !m.cfg.NonVoter }
func (m *machine) String() string { return m.name }

// standing is what the cluster owes a machine.
type standing string

const (
	sound   standing = "sound"   // a member with all its data: it must not end
	waiting standing = "waiting" // no member yet: it may end, and must not count for a majority
	damaged standing = "damaged" // it lacks files: it may end, or do without them
	rival   standing = "rival"   // on one of two sides: it may end, but one side must go on
	stale   standing = "stale"   // it must end, and again at each start
	apart   standing = "apart"   // another cluster, which clients do not use: it must not end
)

// loopback is the default address of a node.
const loopback = "127.0.0.1:9080"

// port implements cluster.Network for one process. The loopback address leads to the process
// itself, and no other machine can reach a process that listens only there.
type port struct {
	*memnet.Host
	w   *world
	own string // where the process listens on the network
}

func (w *world) portOf(m *machine) port {
	p := port{w.net.Node(m.name), w, m.addr()}
	if p.own == loopback {
		p.own = "loopback of " + m.name
	}
	return p
}

func (p port) Listen(string) (net.Listener, error) { return p.Host.Listen(p.own) }

func (p port) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	if addr == loopback {
		addr = p.own
	} else if to, wrong := p.w.wrongNames.Load(addr); wrong {
		addr = to.(string)
	}
	return p.Host.Dial(addr, timeout)
}
