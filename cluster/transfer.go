package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/raftnet"
	"github.com/kgs-cluster/kgs/fsm"
)

// To transfer leadership, the leader stops serving, returns its buffered keys through the log, and has
// raft transfer. Then the other node leads without any key being lost.

// transferHere transfers leadership to the voter with this id, or to a suitable one if to is "". If
// this node still leads afterwards, it serves again, even if ctx has ended.
func (n *Node) transferHere(ctx context.Context, to string) error {
	term, err := n.leading()
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return ErrNotLeader // nothing was begun
	}
	if to == n.cfg.NodeID {
		return nil
	}
	successor, err := n.successor(ctx, to, false)
	if err != nil {
		return err
	}
	if !n.lead.paused.CompareAndSwap(false, true) {
		return errPaused
	}
	var begun await.Claim // taken when raft's transfer begins, or by a caller who gives up before that
	done := make(chan error, 1)
	n.spawn(func(ctx context.Context) { done <- n.transfer(ctx, term, successor, &begun) })
	timer := time.NewTimer(time.Until(await.Deadline(ctx))) // not ctx itself, which also ends with this leadership
	defer timer.Stop()
	select {
	case err := <-done:
		return err
	case <-timer.C:
		if begun.Take() {
			return fmt.Errorf("%w: leadership stays with %s: the buffered keys were not returned in time", ErrRefused, n.cfg.NodeID)
		}
		return fsm.ErrOutcomeUnknown
	}
}

// HandOver transfers leadership if this node leads and another one can. It is for a node that will be
// closed soon, and still serves until then. If the transfer fails, Close tries again.
func (n *Node) HandOver(ctx context.Context) {
	n.stopping.Store(true)
	if _, err := n.leading(); err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	if err := n.transferHere(ctx, ""); err != nil && !errors.Is(err, errOnlyVoter) {
		n.log.Warn("stopping as the leader", "reason", err)
	}
}

var errGivenUp = errors.New("the caller has given up")

var errPaused = fmt.Errorf("%w: another transfer, or a restore, is in progress", ErrRefused)

// transfer returns the buffered keys and transfers leadership, unless the caller has given up by then.
// Even if raft reports a failure, it may have told the other node to start an election. Only an entry
// that this node commits afterwards in the same term shows that it still leads.
func (n *Node) transfer(ctx context.Context, term uint64, to raft.Server, begun *await.Claim) error {
	err := n.returnKeys(ctx, term)
	if _, spent := n.dir.Disk.Fullness(); spent && n.leads(term) {
		err = nil // the log of such a leader accepts no keys, and another node must lead
	}
	if err == nil && !begun.Take() {
		err = errGivenUp
	}
	if err != nil {
		n.resume(term)
		return err
	}
	if err = n.transferInRaft(ctx, to); err == nil {
		n.awaitTermEnd(term)
		return nil
	}
	n.resume(term)
	if n.watchTransfer(ctx) != nil || !n.leads(term) {
		return fsm.ErrOutcomeUnknown
	}
	return fmt.Errorf("%w: leadership stays with %s: %v", ErrRefused, n.cfg.NodeID, err)
}

// awaitTermEnd waits until runLeadership has noticed that raft no longer leads in the term. Until then, this
// node would still report that it leads.
func (n *Node) awaitTermEnd(term uint64) {
	n.lead.mu.Lock()
	open := n.lead.open
	n.lead.mu.Unlock()
	if open != nil && open.term == term {
		<-open.ctx.Done() // also when the node closes
	}
}

// returnKeys returns the buffered keys of the term. From then on, the node issues no keys until resume
// or a new term.
func (n *Node) returnKeys(ctx context.Context, term uint64) error {
	n.awaitServed(ctx)
	err := n.releaseBuffers(ctx, term, false)
	if err != nil && !n.leads(term) {
		return ErrNotLeader
	}
	if err != nil {
		return fmt.Errorf("%w: leadership stays with %s: the buffered keys were not returned: %v", ErrRefused, n.cfg.NodeID, err)
	}
	return nil
}

// leads reports whether this node leads in the term, according to raft.
func (n *Node) leads(term uint64) bool {
	return n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term
}

// transferInRaft returns when raft's transfer has ended, or with ctx.
func (n *Node) transferInRaft(ctx context.Context, to raft.Server) error {
	ctx, cancel := context.WithTimeout(ctx, transferStuck)
	defer cancel()
	defer n.transport.StayAwake()()
	n.stepDowns.pending.CompareAndSwap(nil, byTransfer)
	err := n.futures.AwaitUntil(ctx, func() raft.Future { return n.raft.LeadershipTransferToServer(to.ID, to.Address) })
	if err == nil {
		return nil
	}
	n.stepDowns.pending.CompareAndSwap(byTransfer, nil)
	n.lead.failedTransfers.Store(to.ID, time.Now())
	n.log.Warn("the leadership transfer failed", "to", to.ID, "reason", err)
	if ctx.Err() != nil {
		return errors.New("the transfer did not end")
	}
	return err
}

// transferOnClose returns the buffered keys and transfers leadership. It does each even if the other
// fails. Afterwards, the node does not serve.
func (n *Node) transferOnClose(ctx context.Context) error {
	var term uint64
	for {
		var err error
		if term, err = n.leading(); err != nil {
			return err
		}
		if n.lead.paused.CompareAndSwap(false, true) {
			break
		}
		if ctx.Err() != nil {
			return errPaused
		}
		await.Sleep(ctx, 10*time.Millisecond) // the transfer in progress may succeed
	}
	to, chosen := n.successor(ctx, "", true)
	n.awaitServed(ctx)
	if err := n.releaseBuffers(ctx, term, true); err != nil {
		n.log.Warn("buffered keys are lost", "reason", err)
	}
	if chosen != nil {
		return chosen
	}
	return n.transferInRaft(ctx, to)
}

// resume lets a leader serve again in the same term after a failed transfer.
func (n *Node) resume(term uint64) {
	n.lead.mu.Lock()
	defer n.lead.mu.Unlock()
	if open := n.lead.open; open == nil || open.term != term || !n.leads(term) {
		return // the term is ending; a new one begins by itself
	}
	for _, b := range n.lead.open.buffers {
		b.Reopen(term, time.Now())
	}
	n.lead.paused.Store(false)
}

// transferAgain is the wait after a failed transfer before the next one to the same node. Raft must have
// tried to replicate to that node by then, which its backoff delays by up to 10.24 s. Otherwise the flag
// that transferStuck describes could stay set.
const transferAgain = raftnet.Timeout + 11*time.Second

// mayTransferTo returns an error if a transfer to the node has failed within transferAgain.
func (l *leadership) mayTransferTo(id raft.ServerID) error {
	if at, failed := l.failedTransfers.Load(id); failed {
		if since := time.Since(at.(time.Time)); since < transferAgain {
			return fmt.Errorf("the last transfer failed %s ago; another one is safe after %s", since.Round(time.Second), transferAgain)
		}
	}
	return nil
}

// transferStuck is how long raft may refuse entries after a failed transfer. A transfer ends within
// raft's timeout and two elections. But raft's flag "transfer in progress" can stay set after the
// transfer and even after the term. Then only a restart clears it (hashicorp/raft#696).
const transferStuck = 15 * time.Second

var errTransferStuck = errors.New("raft is stuck in a leadership transfer that has ended; the node must be restarted")

// watchTransfer makes sure that raft accepts entries again in the same term, and returns nil once one is
// committed. In a new term, runTerm does this.
func (n *Node) watchTransfer(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, transferStuck)
	defer cancel()
	for ctx.Err() == nil {
		if err := n.barrier(time.Second); !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return err
		}
		await.Sleep(ctx, 100*time.Millisecond)
	}
	if n.ctx.Err() == nil {
		n.dir.Fail(errTransferStuck)
	}
	return errTransferStuck
}

// servedTimeout limits how long a transfer waits for calls in progress.
const servedTimeout = 2 * time.Second

// awaitServed waits until no call holds keys that it has not used yet. Calls that wait for more keys
// fail.
func (n *Node) awaitServed(ctx context.Context) {
	for _, b := range n.buffersOf(n.lead.ready.Load()) {
		b.StopWaits()
	}
	ctx, cancel := context.WithTimeout(ctx, servedTimeout)
	defer cancel()
	for n.lead.serving.Load() > 0 && ctx.Err() == nil {
		await.Sleep(ctx, time.Millisecond)
	}
}
