// Package transfer moves leadership to another voter without wasting keys. A leader reserves keys in advance, and
// keeps them in a buffer in memory. Any keys that it does not give back to the cluster are never issued.
//
// Normally the leader chooses a successor, pauses its work, returns its buffered keys with a log entry, and
// then asks raft to transfer the leadership. If the transfer fails and the node still leads, it resumes its
// work.
//
// An unhealthy leader may be unable to write that entry, for example because its disk is too slow. Such a leader
// reverses the order: it resigns first, and then returns its keys through the new leader. A healthy leader does not
// use this order, because it may be shutting down. There may then be no new leader to take the keys, or no time to
// wait for one.
package transfer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

var (
	// ErrOnlyVoter: no other node can lead.
	ErrOnlyVoter = fmt.Errorf("%w: there is no other voter", failure.ErrRefused)
	// ErrInProgress: the leader is paused already.
	ErrInProgress = fmt.Errorf("%w: another transfer, or a restore, is in progress", failure.ErrRefused)

	errTooSlow = errors.New("the disk is too slow")
	errGivenUp = errors.New("the caller has given up")
)

// Config is what a Mover needs of its node.
type Config struct {
	Node       string // its id
	Leadership *leadership.Leadership
	Issuer     *issuer.Issuer
	Router     *forward.Router
	Peers      *peers.Poller
	Raft       *raft.Raft
	Futures    *await.Futures
	Transport  *raftnet.Transport
	Disk       *disk.Guard
	Health     *health.Monitor
	Log        hclog.Logger
	Spawn      func(task func(context.Context)) // runs a task until the node closes
}

// Mover moves leadership from this node to another one. It is safe for concurrent use.
type Mover struct {
	cfg             Config
	failedTransfers sync.Map // by raft.ServerID, the time at which a transfer to it last failed
}

// New returns the mover of a node.
func New(cfg Config) *Mover { return &Mover{cfg: cfg} }

// To transfers leadership to the voter with this id, or to a suitable one if the id is "". If this node still leads
// afterwards, it serves again, even if ctx has ended.
func (m *Mover) To(ctx context.Context, to string) error {
	term, err := m.cfg.Leadership.Leading()
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return failure.ErrNotLeader // nothing was begun
	}
	if to == m.cfg.Node {
		return nil
	}

	successor, err := m.successor(ctx, to, planned)
	if err != nil {
		return err
	}
	return m.move(ctx, term, successor)
}

// move pauses the leader of the term, and transfers leadership.
func (m *Mover) move(ctx context.Context, term uint64, successor raft.Server) error {
	if !m.cfg.Leadership.Pause() {
		return ErrInProgress
	}
	if !m.cfg.Leadership.ServesIn(term) { // a later term may have begun, and nobody would end its pause
		m.cfg.Leadership.Unpause()
		return failure.ErrNotLeader
	}

	var begun await.Claim // taken when raft's transfer begins, or by a caller who gives up before that
	done := make(chan error, 1)
	m.cfg.Spawn(func(ctx context.Context) { done <- m.transfer(ctx, term, successor, &begun) })
	select {
	case err := <-done:
		return err
	case <-time.After(time.Until(await.Deadline(ctx))): // not ctx itself, which also ends with this leadership
		if begun.Take() && !m.cfg.Leadership.HasResigned(term) {
			return fmt.Errorf("%w: leadership stays with %s: the buffered keys were not returned in time", failure.ErrRefused, m.cfg.Node)
		}
		return fsm.ErrOutcomeUnknown
	}
}

// transfer gives the unissued keys in the leader's buffer back to the cluster, and then transfers leadership to the
// given voter. It skips the second step if the caller has given up in the meantime.
//
// Even if raft reports that the transfer failed, the other voter may already have been told to start an election.
// So after a failure, transfer tests whether this node can still commit an entry in the same term. If it can, the
// error says that this node remains the leader. If not, the error says that the outcome is unknown.
func (m *Mover) transfer(ctx context.Context, term uint64, to raft.Server, begun *await.Claim) error {
	slow, err := m.returnKeys(ctx, term)
	if !m.cfg.Leadership.IsElected(term) || m.cfg.Leadership.HasResigned(term) {
		return failure.ErrNotLeader
	}
	if _, completelyFull := m.cfg.Disk.Fullness(); completelyFull {
		err = nil // the log of such a leader accepts no keys, and another node must lead
	}
	if err == nil && !begun.Take() {
		err = errGivenUp
	}
	if err != nil {
		m.cfg.Issuer.Resume(term)
		return err
	}
	if slow {
		return m.resign(ctx, term, leadership.SlowDisk, to)
	}
	if err = m.transferInRaft(ctx, to); err == nil {
		m.cfg.Leadership.AwaitEnd(term)
		return nil
	}

	m.cfg.Issuer.Resume(term)
	if m.cfg.Leadership.AwaitCommit(ctx) != nil || !m.cfg.Leadership.IsElected(term) {
		return fsm.ErrOutcomeUnknown
	}
	return fmt.Errorf("%w: leadership stays with %s: %v", failure.ErrRefused, m.cfg.Node, err)
}

// returnKeys gives the unissued keys in the leader's buffer back to the cluster, with a log entry. From this call
// on, the node issues no keys until Issuer.Resume is called or a new term begins.
//
// If this node's disk is much slower than the other voters' disks, returnKeys gives up and returns slow = true. The
// caller should then resign (see resign.go), because raft's leadership transfer would wait for the same slow disk.
// A single slow write is enough evidence here: leadership is about to move anyway, so a false alarm costs little.
func (m *Mover) returnKeys(ctx context.Context, term uint64) (slow bool, _ error) {
	waiting, hurry := context.WithCancelCause(ctx)
	defer hurry(nil)
	overdue := time.AfterFunc(resignAfter/2, func() {
		if m.othersAreFaster(waiting) {
			hurry(errTooSlow)
		}
	})
	defer overdue.Stop()

	err := m.cfg.Issuer.Quiesce(waiting, term) // first, so that the release does not queue behind slow writes
	if m.othersAreFaster(ctx) {
		return true, nil
	}

	if err == nil && waiting.Err() == nil {
		err = m.cfg.Issuer.Release(waiting, term, issuer.MayResume)
	}
	switch {
	case context.Cause(waiting) == errTooSlow: // if the release is being written, the followers have it already
		return true, nil
	case err != nil:
		return false, fmt.Errorf("%w: leadership stays with %s: the buffered keys were not returned: %v", failure.ErrRefused, m.cfg.Node, err)
	}
	return m.othersAreFaster(ctx), nil // an idle leader only finds out now
}

// transferInRaft returns when raft's transfer has ended, or with ctx.
func (m *Mover) transferInRaft(ctx context.Context, to raft.Server) error {
	ctx, cancel := context.WithTimeout(ctx, leadership.StuckAfter)
	defer cancel()
	defer m.cfg.Transport.StayAwake()()

	failed := m.cfg.Leadership.ExpectTransfer()
	err := m.cfg.Futures.AwaitUntil(ctx, func() raft.Future {
		return m.cfg.Raft.LeadershipTransferToServer(to.ID, to.Address)
	})
	if err == nil {
		if m.cfg.Health.Stopping() {
			m.awaitSuccessor(ctx)
		}
		return nil
	}

	failed()
	m.failedTransfers.Store(to.ID, time.Now())
	m.cfg.Log.Warn("the leadership transfer failed", "to", to.ID, "reason", err)
	if ctx.Err() != nil {
		return errors.New("the transfer did not end")
	}
	return err
}

// awaitSuccessor waits until this node knows the new leader, for at most one heartbeat timeout. Raft's transfer
// already returns when the election begins. If this node exited before the election ended, the followers would
// find their leader dead, and start a second election.
func (m *Mover) awaitSuccessor(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Raft.ReloadableConfig().HeartbeatTimeout)
	defer cancel()
	for ; ctx.Err() == nil; cancelable.Sleep(ctx, time.Millisecond) {
		if _, id := m.cfg.Raft.LeaderWithID(); id != "" {
			return
		}
	}
}

// OnClose returns the buffered keys and transfers leadership. It does each even if the other
// fails. Afterwards, the node does not serve.
func (m *Mover) OnClose(ctx context.Context) error {
	var term uint64
	for {
		var err error
		if term, err = m.cfg.Leadership.Leading(); err != nil {
			return err
		}
		if m.cfg.Leadership.Pause() {
			break
		}
		if ctx.Err() != nil {
			return ErrInProgress
		}
		cancelable.Sleep(ctx, 10*time.Millisecond) // the transfer in progress may succeed
	}

	to, chosen := m.successor(ctx, "", leaving)
	if err := m.cfg.Issuer.Release(ctx, term, issuer.WillStop); err != nil {
		m.cfg.Log.Warn("buffered keys are lost", "reason", err)
	}
	if chosen != nil {
		return chosen
	}
	return m.transferInRaft(ctx, to)
}

// BeforeServing transfers leadership from a node that was elected but cannot serve, and so has
// no keys.
func (m *Mover) BeforeServing(ctx context.Context) error {
	to, err := m.successor(ctx, "", sick)
	if err != nil {
		return err
	}
	return m.transferInRaft(ctx, to)
}
