package failover

import (
	"context"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// Disconnects records when each peer last closed a connection. Create it with NewDisconnects.
type Disconnects struct {
	wake chan struct{}
	mu   sync.Mutex
	last map[string]time.Time
}

// NewDisconnects returns an empty record.
func NewDisconnects() *Disconnects {
	return &Disconnects{wake: make(chan struct{}, 1), last: map[string]time.Time{}}
}

// Note records that the node with this id has closed a connection.
func (c *Disconnects) Note(id string) {
	c.mu.Lock()
	c.last[id] = time.Now()
	c.mu.Unlock()
	pace.Wake(c.wake)
}

func (c *Disconnects) recently(id string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.last[id]) < evidenceAge
}

// evidence is why a leader counts as gone, or "".
type evidence string

const (
	died   evidence = "the leader's process is gone"
	silent evidence = "no heartbeat from the leader"
)

// probe looks for evidence. It waits a little, because the voters do not all get theirs at the
// same time.
func (d *Detector) probe(ctx context.Context, leader forward.Ref) evidence {
	limit := d.wait(probeTimeout, 2)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	for ; ctx.Err() == nil; cancelable.Sleep(ctx, probeRetry) {
		if d.cfg.Transport.Silence() >= d.cfg.Heartbeat {
			return silent
		}
		// The port alone is no proof: a firewall or a DNS failure blocks new connections while
		// the existing ones work.
		if !d.cfg.Disconnects.recently(leader.ID) {
			continue
		}
		if found, err := d.shareProbe(ctx, leader, limit); err == nil {
			return found
		}
	}

	return ""
}

// portProbe is a call of probePort.
type portProbe struct {
	term  uint64
	done  chan struct{}
	found evidence
	err   error
}

// shareProbe calls probePort, or waits for the call in progress. So another voter's question
// costs no second round trip.
func (d *Detector) shareProbe(ctx context.Context, leader forward.Ref, limit time.Duration) (evidence, error) {
	d.mu.Lock()
	if p := d.dial; p != nil && p.term == leader.Term {
		d.mu.Unlock()
		<-p.done
		return p.found, p.err
	}

	p := &portProbe{term: leader.Term, done: make(chan struct{})}
	d.dial = p
	d.mu.Unlock()
	p.found, p.err = d.probePort(ctx, leader, limit)
	d.mu.Lock()
	defer d.mu.Unlock()

	d.dial = nil
	close(p.done)
	return p.found, p.err
}

// probePort finds a leader dead if its port refuses connections, or belongs to a restarted
// process that does not lead.
func (d *Detector) probePort(ctx context.Context, leader forward.Ref, limit time.Duration) (evidence, error) {
	conn, err := d.cfg.Dial(leader.Addr, limit)
	if err != nil {
		return died, nil // a timeout counts too: a container's address vanishes with its process
	}
	conn.Close()
	status, err := d.cfg.Peers.StatusAt(ctx, mux.At(leader.ID, leader.Addr))
	if err != nil || status.Leading || status.Leader == leader.ID {
		return "", err
	}
	return died, nil
}
