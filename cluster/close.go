package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/transfer"
	"github.com/kgs-cluster/kgs/fsm"
)

// Open also calls Close after a failed start, so any part of the node may still be nil here.

// closeTimeout bounds each step of Close.
const closeTimeout = 5 * time.Second

// Close stops the node. If the node leads, it first tries to return its buffered keys and to transfer leadership.
// Close then stops the parts in the reverse order of their start: the tasks that make requests, then raft, then
// the connections, then the files.
//
// Further calls wait until the first call has finished, and return nil.
func (n *Node) Close() error {
	if n.closing.Swap(true) {
		<-n.closed
		return nil
	}
	defer close(n.closed)

	n.stopping.Store(true)
	n.leadership.ExpectStop()
	n.giveUpLeadership()

	// A node whose state differs from the leader's exits before its metrics are scraped again.
	// So it tells the others, which report it in kgs_peer_diverged.
	if n.divergence != nil && errors.Is(n.dir.Fault(), fsm.ErrDiverged) {
		n.divergence.Announce()
	}

	n.stop()
	n.tasks.Wait()
	return n.closeParts()
}

// giveUpLeadership prepares for the node's shutdown. A leader gives the unissued keys in its buffer back to the
// cluster, and transfers leadership.
//
// A follower normally does nothing. The exception is when the leader is stopping too. The leader needs a majority
// to give its keys back, so the follower waits, for a limited time, until the leader has stopped.
func (n *Node) giveUpLeadership() {
	if n.raft == nil {
		return
	}

	n.transfers.AwaitLeaderStop()
	if n.raft.State() != raft.Leader {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()

	n.logNoHandover(n.transfers.OnClose(ctx))
}

// logNoHandover says why a node that stops has kept its leadership, if err is not nil. That is no
// warning: it happens whenever all nodes stop, and lost keys or a failed transfer have their own.
func (n *Node) logNoHandover(err error) {
	if err != nil && !errors.Is(err, transfer.ErrOnlyVoter) {
		n.log.Info("stopping as the leader", "reason", err)
	}
}

// closeParts closes raft, the connections and the files, after the node's tasks have ended.
func (n *Node) closeParts() error {
	if n.unregisterMetrics != nil {
		n.unregisterMetrics()
	}
	if n.client != nil {
		n.client.Close()
	}

	// If Open has failed before raft started, nothing writes to the files any more.
	if n.raft == nil {
		if n.transport != nil {
			n.transport.Close()
		}
		networkErr := n.closeNetwork()
		return errors.Join(networkErr, n.dir.Close())
	}

	// Wait for raft's answers first, because its shutdown drops the requests in its queues.
	if err := n.futures.Close(closeTimeout); err != nil {
		n.log.Warn("stopping", "reason", err)
	}

	// The transport holds back empty appends while the cluster is idle, and raft's shutdown would
	// wait for them. StayAwake ends them.
	shutdown := n.raft.Shutdown()
	allowSleep := n.transport.StayAwake()
	defer allowSleep()

	// Raft only stops once its calls in flight have ended, and closing the network unblocks them.
	networkErr := n.closeNetwork()
	return errors.Join(networkErr, n.closeFilesAfter(shutdown))
}

// closeNetwork closes the cluster port and all its connections.
func (n *Node) closeNetwork() error {
	var err error
	if n.mux != nil {
		// Closing the port ends the lifecycle's handshakes with other nodes, so the wait is short.
		err = n.mux.Close()
		n.lifecycle.Wait()
	}
	if n.seeds != nil {
		n.seeds.Wait()
	}
	if n.server != nil {
		n.server.Close()
	}
	return err
}

// closeFilesAfter closes the data directory once raft has shut down. Raft may write until then, so
// after a timeout the files stay open, and are closed in the background.
func (n *Node) closeFilesAfter(shutdown raft.Future) error {
	closed := make(chan error, 1)
	go func() {
		err := shutdown.Error()
		n.transport.Wait()
		closed <- errors.Join(err, n.dir.Close())
	}()

	const timeout = 2 * closeTimeout
	select {
	case err := <-closed:
		return err
	case <-time.After(timeout):
		return fmt.Errorf("raft and the files were not closed within %s", timeout)
	}
}
