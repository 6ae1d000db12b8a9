package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// sighting is a meeting with a node from which a recovery has parted this one.
type sighting struct {
	node string // "ID at HOST:PORT"
	at   time.Time
}

// sightingLasts is much longer than the pause between two greetings of a node that is refused.
const sightingLasts = 10 * time.Second

// noteOtherSide records a meeting with another side that does not stop this node.
func (l *Loop) noteOtherSide(self identity.Hello, f Facts, m identity.Handshake) {
	if !self.IsOtherSide(m.Peer) {
		return
	}

	l.otherSide.Store(&sighting{fmt.Sprintf("%s at %s", m.Peer.NodeID, m.Peer.Address), time.Now()})

	if m.OwnRefusal != nil && m.OwnRefusal.MayYield && !f.CaughtUp {
		l.defersUntil.CompareAndSwap(nil, new(time.Now().Add(4*l.Heartbeat+slowly)))
	}
}

// OtherSide returns a running node from which a recovery has parted this one, as "ID at
// HOST:PORT", or "".
func (l *Loop) OtherSide() string {
	last := l.otherSide.Load()
	if last == nil || time.Since(last.at) > sightingLasts {
		return ""
	}
	return last.node
}

// reportOtherSide tells the admin that the cluster runs twice.
func (l *Loop) reportOtherSide() {
	if node := l.OtherSide(); node != "" {
		const what = "another side of this cluster runs; unless one side stops by itself, stop it and let its nodes rejoin"
		l.report(hclog.Warn, what, errors.New("a recovery has parted this node from "+node))
	}
}

// deferToOtherSide gives a side that would win the time for an election. When both start
// together, the faster one would otherwise accept changes that are then lost, or win by them.
func (l *Loop) deferToOtherSide(ctx context.Context) {
	if until := l.defersUntil.Load(); until != nil {
		select {
		case <-time.After(time.Until(*until)):
		case <-l.ended:
		case <-ctx.Done():
		}
	}
}
