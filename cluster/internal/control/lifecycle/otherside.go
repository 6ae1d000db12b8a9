package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// This file has what a node does during a split brain for as long as it does not have to yield.

// sighting is a handshake with a node on another side.
type sighting struct {
	// node has the form "ID at HOST:PORT".
	node string
	at   time.Time
}

// sightingTTL is much longer than the interval between two probes of a node that is refused.
const sightingTTL = 10 * time.Second

// noteOtherSide records the handshake if the peer is on another side.
func (l *Loop) noteOtherSide(self identity.Hello, f Facts, h identity.Handshake) {
	if !self.IsOtherSide(h.Peer) {
		return
	}

	node := fmt.Sprintf("%s at %s", h.Peer.NodeID, h.Peer.Address)
	l.otherSide.Store(&sighting{node: node, at: time.Now()})

	// A node defers only once, so a side that never elects a leader cannot keep it from serving.
	if h.OwnRefusal != nil && h.OwnRefusal.MayYield && !f.CaughtUp {
		until := time.Now().Add(l.electionTime() + slowInterval)
		l.defersUntil.CompareAndSwap(nil, &until)
	}
}

// OtherSide returns a running node on another side of a split brain, as "ID at HOST:PORT", or "".
func (l *Loop) OtherSide() string {
	last := l.otherSide.Load()
	if last == nil || time.Since(last.at) > sightingTTL {
		return ""
	}
	return last.node
}

// reportOtherSide tells the admin about a split brain.
func (l *Loop) reportOtherSide() {
	if node := l.OtherSide(); node != "" {
		const what = "another side of this cluster runs; unless one side stops by itself, stop it and let its nodes rejoin"
		l.report(hclog.Warn, what, errors.New("a recovery has parted this node from "+node))
	}
}

// deferToOtherSide gives a side that would win the time for an election. When both start
// together, the faster one would otherwise accept changes that are then lost, or win by them.
func (l *Loop) deferToOtherSide(ctx context.Context) {
	until := l.defersUntil.Load()
	if until == nil {
		return
	}

	select {
	case <-time.After(time.Until(*until)):
	case <-l.ended:
	case <-ctx.Done():
	}
}
