package lifecycle

import (
	"context"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// noteRival records a meeting with a node that competes for this node's clients, but proves no verdict.
func (l *Loop) noteRival(f Facts, m identity.Meeting) {
	switch {
	case m.Ours == nil:
	case m.Ours.Heir && m.Ours.Outranked && !f.CaughtUp:
		l.defersUntil.CompareAndSwap(nil, new(time.Now().Add(4*l.Heartbeat+slowly)))
	case m.Ours.Reason == identity.OtherCluster && m.Dialed == "" && m.Wanted == l.id && m.Peer.HasLog() && l.isLoneFounder(f):
		why := fmt.Sprintf("%s at %s expects this node in cluster %s, but it has founded cluster %s; start it with its right data directory, "+
			"or replace it with an empty one and --join instead of --initial-cluster; the changes that it has accepted exist only here",
			m.Peer.NodeID, m.Peer.Address, m.Peer.ClusterID, l.File.Name().Cluster)
		if l.Disputed() == "" {
			l.Log.Error("this node is not ready", "reason", why)
		}
		l.disputed.Store(&report{why, time.Now()})
	}
}

func (l *Loop) isLoneFounder(f Facts) bool {
	return len(l.Initial) == 1 && f.Alone && l.File.Card().Lineage.Count == 0
}

// deferToRival gives a side that outranks this one the time for an election. When both start together, the faster
// one would otherwise accept a change, and win by it.
func (l *Loop) deferToRival(ctx context.Context) {
	if until := l.defersUntil.Load(); until != nil {
		select {
		case <-time.After(time.Until(*until)):
		case <-l.ended:
		case <-ctx.Done():
		}
	}
}

// origin returns where the original would run if this recovered node were a copy, or "".
func (l *Loop) origin(f Facts) string {
	if origin := l.File.Origin(); origin != l.Address && len(f.Members) == 1 {
		return origin
	}
	return ""
}

// isDrill looks for the original once more before this node yields, because both may have just come within reach.
func (l *Loop) isDrill(f Facts, other identity.Lineage) bool {
	if origin := l.origin(f); origin != "" {
		l.greet(l.id, origin)
	}
	return l.File.Card().Lineage.Branch != other.Branch
}

// disputeLasts is longer than a caller's restart. A dispute must expire, because a forgotten node can cause it.
const disputeLasts = 15 * time.Second

// Disputed returns why clients should avoid this node, or "". It has founded a cluster by itself, but another
// cluster calls it as a member: it has probably started without its data.
func (l *Loop) Disputed() string {
	if last := l.disputed.Load(); last != nil && time.Since(last.at) < disputeLasts {
		return last.why
	}
	return ""
}
