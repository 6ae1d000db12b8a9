package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/raftnet"
	"github.com/kgs-cluster/kgs/fsm"
)

// To transfer leadership, the leader stops serving, returns its buffered keys through the log, and has
// raft transfer. Then the other node leads without any key being lost.

// transferHere transfers leadership to the voter with this id, or to a suitable one if to is "". If
// this node still leads afterwards, it serves again, even if ctx has ended.
func (n *Node) transferHere(ctx context.Context, to string) error {
	term, err := n.lead.Leading()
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
	if !n.lead.Pause() {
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
	if _, err := n.lead.Leading(); err != nil {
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
	if _, spent := n.dir.Disk.Fullness(); spent && n.lead.IsElected(term) {
		err = nil // the log of such a leader accepts no keys, and another node must lead
	}
	if err == nil && !begun.Take() {
		err = errGivenUp
	}
	if err != nil {
		n.keys.Resume(term)
		return err
	}
	if err = n.transferInRaft(ctx, to); err == nil {
		n.lead.AwaitEnd(term)
		return nil
	}
	n.keys.Resume(term)
	if n.lead.AwaitCommit(ctx) != nil || !n.lead.IsElected(term) {
		return fsm.ErrOutcomeUnknown
	}
	return fmt.Errorf("%w: leadership stays with %s: %v", ErrRefused, n.cfg.NodeID, err)
}

// returnKeys returns the buffered keys of the term. From then on, the node issues no keys until resume
// or a new term.
func (n *Node) returnKeys(ctx context.Context, term uint64) error {
	err := n.keys.Release(ctx, term, false)
	if err != nil && !n.lead.IsElected(term) {
		return ErrNotLeader
	}
	if err != nil {
		return fmt.Errorf("%w: leadership stays with %s: the buffered keys were not returned: %v", ErrRefused, n.cfg.NodeID, err)
	}
	return nil
}

// transferInRaft returns when raft's transfer has ended, or with ctx.
func (n *Node) transferInRaft(ctx context.Context, to raft.Server) error {
	ctx, cancel := context.WithTimeout(ctx, leadership.StuckAfter)
	defer cancel()
	defer n.transport.StayAwake()()
	failed := n.lead.ExpectTransfer()
	err := n.futures.AwaitUntil(ctx, func() raft.Future { return n.raft.LeadershipTransferToServer(to.ID, to.Address) })
	if err == nil {
		return nil
	}
	failed()
	n.failedTransfers.Store(to.ID, time.Now())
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
		if term, err = n.lead.Leading(); err != nil {
			return err
		}
		if n.lead.Pause() {
			break
		}
		if ctx.Err() != nil {
			return errPaused
		}
		await.Sleep(ctx, 10*time.Millisecond) // the transfer in progress may succeed
	}
	to, chosen := n.successor(ctx, "", true)
	if err := n.keys.Release(ctx, term, true); err != nil {
		n.log.Warn("buffered keys are lost", "reason", err)
	}
	if chosen != nil {
		return chosen
	}
	return n.transferInRaft(ctx, to)
}

// transferAgain is the wait after a failed transfer before the next one to the same node. Raft must have
// tried to replicate to that node by then, which its backoff delays by up to 10.24 s. Otherwise the flag
// that leadership.StuckAfter describes could stay set.
const transferAgain = raftnet.Timeout + 11*time.Second

// mayTransferTo returns an error if a transfer to the node has failed within transferAgain.
func (n *Node) mayTransferTo(id raft.ServerID) error {
	if at, failed := n.failedTransfers.Load(id); failed {
		if since := time.Since(at.(time.Time)); since < transferAgain {
			return fmt.Errorf("the last transfer failed %s ago; another one is safe after %s", since.Round(time.Second), transferAgain)
		}
	}
	return nil
}
