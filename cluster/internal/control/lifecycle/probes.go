package lifecycle

import (
	"context"
	"maps"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/pb"
)

// endpoint says where to probe, and for whom.
type endpoint struct {
	// id is empty if any node may answer.
	id   string
	addr string
	// hasSay is set if a refusal from there can keep this node out; see keptout.go.
	hasSay bool
}

func (e endpoint) target() string { return mux.At(e.id, e.addr) }

// contact is an endpoint with the state of its probes.
type contact struct {
	endpoint
	// result is that of the last probe that has ended.
	result
	inFlight bool

	// When the last probe began, and this node's commit index and probeRound at that time.
	probedAt        time.Time
	probedCommitted uint64
	probedRound     uint64
}

// result is the outcome of a probe, and of the request that some states send after it.
type result struct {
	contact   *contact
	handshake identity.Handshake
	// err is nil if each node has accepted the other.
	err error

	// status is the peer's, in the state New.
	status     *pb.StatusResponse
	requestErr error
}

func (c *contact) hasResult() bool { return c.result.contact != nil }
func (c *contact) accepted() bool  { return c.hasResult() && c.err == nil }

// prober probes an address for the node with this id, or for any node if id is empty.
type prober func(ctx context.Context, id, addr string) result

// probe makes one handshake.
func (l *Loop) probe(id, addr string) result {
	handshake, err := l.Probe(mux.At(id, addr))
	return result{handshake: handshake, err: err}
}

// startProbes starts the probes that are due. Each has its own goroutine, so that a silent node
// delays no other.
func (l *Loop) startProbes(ctx context.Context, f Facts) {
	endpoints, probe := l.planProbes(f)
	l.setContacts(endpoints)

	for _, c := range l.contacts {
		if !l.isDue(c, f) {
			continue
		}

		c.inFlight = true
		c.probedAt = time.Now()
		c.probedCommitted = f.Committed
		c.probedRound = l.probeRound.Load()

		l.probes.Go(func() {
			r := probe(ctx, c.id, c.addr)
			r.contact = c
			select {
			case l.results <- r:
			case <-ctx.Done():
			}
		})
	}
}

// planProbes returns whom the node probes in its state, and how.
func (l *Loop) planProbes(f Facts) ([]endpoint, prober) {
	switch {
	case l.state == New:
		return l.initialEndpoints(), l.probeInitial
	case f.Stored > 0:
		return l.memberEndpoints(f), l.memberProber(f)
	case l.state == Joining:
		return l.seedEndpoints(), l.probeAndJoin
	}

	// The node has joined, and waits for its first entries.
	return l.seedEndpoints(), l.memberProber(f)
}

// setContacts makes the endpoints the only contacts. Those that stay keep their results.
func (l *Loop) setContacts(endpoints []endpoint) {
	wanted := map[string]bool{}
	for _, e := range endpoints {
		wanted[e.target()] = true
		if l.contacts[e.target()] == nil {
			l.contacts[e.target()] = &contact{endpoint: e}
		}
	}

	maps.DeleteFunc(l.contacts, func(target string, _ *contact) bool { return !wanted[target] })
}

// isDue reports whether it is time to probe a contact. An idle, healthy cluster sends no probes.
func (l *Loop) isDue(c *contact, f Facts) bool {
	since := time.Since(c.probedAt)
	isUnsettled := !f.HasLeader || l.mustReportAddress(f)

	switch {
	case c.inFlight:
		return false
	case !c.hasResult():
		return true
	case c.id == l.id:
		return since >= slowInterval && (isUnsettled || c.addr != f.Members[l.id])
	case c.probedRound != l.probeRound.Load():
		return true
	case l.state != Member, l.probesOften(), !f.HasLeader && !c.accepted():
		return since >= l.fastInterval()
	}

	logHasGrown := c.probedCommitted != f.Committed
	return since >= slowInterval && (isUnsettled || !c.accepted() || logHasGrown)
}

// slowInterval is the shortest time between two probes of a node while all is well.
const slowInterval = time.Second

// fastInterval returns the time between two probes otherwise. It is shorter than a heartbeat
// timeout, so the members reach an emptied first node before that bootstraps a new cluster.
func (l *Loop) fastInterval() time.Duration { return min(200*time.Millisecond, l.Heartbeat*3/4) }

// electionTime returns how long a side needs to replace its leader. Raft takes up to three
// heartbeat timeouts to miss one.
func (l *Loop) electionTime() time.Duration { return 4 * l.Heartbeat }

// ProbeOften makes the node probe everybody at the fast interval, for the time of an election.
func (l *Loop) ProbeOften() {
	l.probeOftenUntil.Store(time.Now().Add(l.electionTime()).UnixNano())
	l.Nudge()
}

func (l *Loop) probesOften() bool { return time.Now().UnixNano() < l.probeOftenUntil.Load() }

// probeAll makes the node probe everybody once, immediately.
func (l *Loop) probeAll() {
	l.probeRound.Add(1)
	l.Nudge()
}
