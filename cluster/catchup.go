package cluster

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
)

// The state on disk is that of the last flush. Before there is a leader, raft does not know
// which of the later log entries are committed. So a node that has just started may know less
// than it has acknowledged. It is settled once it has applied a read index that it requested
// after its start. Until then:
//
//	peers         are judged by the whole log, and by their own claim if they know
//	              more of the log (package identity)
//	local reads   wait until the node is settled, but at most settleTime after the
//	              start, so that redirects work without a majority
//	tokens        likewise; for changes, and on a new node, there is no time limit
//	              (AuthenticateChange, awaitTokens)
//	refusals      for an outdated version of the commands wait (propose)
//	its own row   is not compared with what it should be (registerOnce)
//	readiness     waits (Ready)
//
// To find out whether a link does not exist or was deleted, a node always asks the leader
// (Link). A node whose log has rejected entries, for example because of a full disk, must
// settle again: it lags, although it is in contact with the leader.
//
// To know as much as possible from the beginning, a node first applies all entries that are
// known to be committed (replay.go). Each entry contains this information about earlier ones. For
// the last entries, the node records it itself when there are no writes (noteCommitted).

// settleTime is how long after the start local reads wait. It is longer than an election.
const settleTime = 2 * time.Second

// catchUpRetry is the pause after a failed attempt to catch up.
const catchUpRetry = 20 * time.Millisecond

// settling tracks whether a node is settled.
type settling struct {
	over atomic.Bool // settled or timed out: nobody waits any more
	done chan struct{}
	has  atomic.Bool
	once atomic.Bool   // it was settled at some time since its start
	lost chan struct{} // signaled when the node is no longer settled

	isNew bool // at its start, the state did not list this node as a member yet
}

func newSettling() settling {
	return settling{done: make(chan struct{}), lost: make(chan struct{}, 1)}
}

// settle requests read indexes until one has been applied, and again whenever the log has
// rejected entries.
func (n *Node) settle(ctx context.Context) {
	timer := time.AfterFunc(time.Until(n.started.Add(settleTime)), n.endSettling)
	defer timer.Stop()
	for ctx.Err() == nil {
		try, cancel := context.WithTimeout(ctx, peers.AskTimeout)
		err := n.catchUp(try, Linearizable)
		cancel()
		if err != nil {
			await.Sleep(ctx, catchUpRetry)
			continue
		}
		n.settling.has.Store(true)
		n.settling.once.Store(true)
		n.life.Nudge()
		n.endSettling()
		select {
		case <-n.settling.lost:
			n.settling.has.Store(false)
		case <-ctx.Done():
		}
	}
}

// unsettle records that the log has rejected entries.
func (n *Node) unsettle() {
	n.settling.has.Store(false)
	select {
	case n.settling.lost <- struct{}{}:
	default:
	}
}

func (n *Node) endSettling() {
	if n.settling.over.CompareAndSwap(false, true) {
		close(n.settling.done)
	}
}

// awaitSettled waits until the node is settled, at most until settleTime after its start.
func (n *Node) awaitSettled(ctx context.Context) error {
	if n.settling.over.Load() {
		return nil
	}
	select {
	case <-n.settling.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: this node has just started and has not caught up yet", ErrNoLeader)
	}
}

// upToDate waits until this node has applied everything that was acknowledged before the call.
// It only asks the leader if this node may be behind: if it is not settled, or has not heard
// from the leader for a heartbeat timeout.
func (n *Node) upToDate(ctx context.Context) error {
	if !n.settling.has.Load() || !n.inTouch() {
		return n.settleFor(ctx)
	}
	if n.lead.Serves() {
		return nil // the leader has applied everything that it has acknowledged
	}
	index, err := n.lastCommand(n.raft.CommitIndex())
	if err != nil {
		return n.catchUp(ctx, Linearizable)
	}
	return n.awaitApplied(ctx, index)
}

// settleFor catches up for a request that cannot wait for settle.
func (n *Node) settleFor(ctx context.Context) error {
	err := n.catchUp(ctx, Linearizable)
	if err == nil {
		n.settling.once.Store(true)
	}
	return err
}

// inTouch reports whether this node leads or has just heard from the leader, and its process
// has not been paused since.
func (n *Node) inTouch() bool {
	age, _ := n.Age()
	return age < n.cfg.Heartbeat && n.leader.Seen() < n.lease()
}
