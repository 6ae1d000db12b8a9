package lifecycle

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// This file keeps a starting node out of raft until it has probed its peers, that is, tried a handshake with each.
// A node that runs on a stale copy of its data directory must not vote, and the loser of a split brain must not
// serve. The node cannot detect either case by itself, and learns of it only from its peers.

// allowRaftIfProbed lets a starting node take part in raft once it has tried a handshake (a probe) with each peer.
// The probes give the peers a chance to tell the node that it must stop.
//
// If a peer does not answer, the node normally stops waiting after about one heartbeat timeout, as raft itself
// would. The exception is a node that an admin has just recovered as the only member: it waits until all probes
// have finished. Such a node can elect itself without any other vote, so only a probe can keep it from serving.
func (l *Loop) allowRaftIfProbed() {
	if isClosed(l.raftAllowed) {
		return
	}

	mustWait := l.state == Member && (l.isStartingUp() || l.File.Hello().Lineage.NeverLed)
	if mustWait && !l.hasProbedAll() {
		return
	}
	close(l.raftAllowed)
}

func (l *Loop) hasProbedAll() bool {
	for _, c := range l.contacts {
		if !c.hasResult() {
			return false
		}
	}
	return true
}

// awaitRaft returns nil once the node may take part in raft. It returns an error if the node never
// may, or if done is closed first.
func (l *Loop) awaitRaft(done <-chan struct{}) error {
	select {
	case <-l.raftAllowed:
		if !isClosed(l.ended) && l.File.FenceReason() == nil {
			return nil
		}
	case <-l.ended:
	case <-done:
	}
	return identity.ErrEnding
}

// BeginLeading waits until a node that raft has elected may serve, and records that it leads. It
// returns false if the node never may serve, or ctx is done.
func (l *Loop) BeginLeading(ctx context.Context) bool {
	if l.awaitRaft(ctx.Done()) != nil {
		return false
	}

	// The node may be fenced during this wait.
	l.deferToOtherSide(ctx)
	if ctx.Err() != nil || l.awaitRaft(nil) != nil {
		return false
	}

	if err := l.File.RecordLeading(); err != nil {
		l.Log.Warn("cannot record that the recovered node leads", "reason", err)
	}
	return true
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
