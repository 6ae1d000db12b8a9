package cluster

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Only a cluster that has never issued a key can adopt another one's backup. After a crash, nobody knows which
// keys of a buffer were issued. So the leaders of a new cluster fill the default buffer with sealed leases, and
// break the seal in the log before they hand out the first key.

// The states of leadership.seal.
const (
	sealBroken uint32 = iota
	sealIntact
	sealBreaking // new leases are not sealed, but earlier ones may be
)

// startSeal sets the state for a new term.
func (n *Node) startSeal() {
	state := sealBroken
	if row, err := n.machine.Keyspace(fsm.DefaultKeyspace); err == nil && fsm.MaySeal(row) {
		state = sealIntact
	}
	n.keys.seal.Store(state)
}

// sealsLease returns the value for Lease.Sealed. It reads the version first, see breakSeal.
func (n *Node) sealsLease(space string) bool {
	return n.machine.Version() >= 7 && n.isSealed(space) && n.keys.seal.Load() == sealIntact
}

// isSealed reports whether breakSeal must be called before keys of the space are handed out.
func (n *Node) isSealed(space string) bool {
	return n.keys.seal.Load() != sealBroken && nameOf(space) == fsm.DefaultKeyspace
}

// breakSeal takes one log entry, once in the life of a cluster. Even a shared RPC can wait for that.
func (n *Node) breakSeal(ctx context.Context) error {
	n.keys.seal.CompareAndSwap(sealIntact, sealBreaking)
	if n.machine.Version() >= 7 { // otherwise no lease was sealed, and none will be
		_, err := n.proposer.Apply(ctx, &pb.Command{Op: &pb.Command_Release{Release: &pb.Release{Unseal: true}}})
		if errors.Is(err, fsm.ErrOutcomeUnknown) {
			return noKeys(ctx)
		}
		if err != nil {
			return err
		}
	}
	n.keys.seal.CompareAndSwap(sealBreaking, sealBroken)
	return nil
}

// prefill opens the default buffer before anybody asks for a key, unless a new cluster cannot seal leases yet.
func (n *Node) prefill() {
	if n.stopping.Load() { // the others may be stopping too, and then nobody takes the keys back
		return
	}
	n.keys.mu.Lock()
	defer n.keys.mu.Unlock()
	waits := n.isSealed("") && n.machine.Version() < min(7, n.cfg.commands)
	if open := n.keys.open; !waits && open != nil && open.buffers[fsm.DefaultKeyspace] == nil {
		n.openBuffer(fsm.DefaultKeyspace) // if this fails, the first request tries again
	}
}
