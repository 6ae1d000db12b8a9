package autotls

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	leaseRenewal = 2 * time.Second
	// leaseTimeout is how long a node must see no renewal before it takes the lock over. That
	// is always safe, because the state machine refuses the writes of the former holder.
	leaseTimeout = 10 * time.Second
	// heldWriteTimeout lets a new certificate outlast an outage of the cluster.
	heldWriteTimeout = 10 * time.Minute
	releaseTimeout   = 2 * time.Second // it can delay a shutdown
)

// lease is one tenure of the lock.
type lease struct {
	m       *Manager
	holder  uint64
	ctx     context.Context // ends when the lock is lost
	end     context.CancelFunc
	renewer sync.WaitGroup
}

// acquire takes the lock if it still has this revision, and renews it until release.
func (m *Manager) acquire(ctx context.Context, revision uint64) (*lease, error) {
	l := &lease{m: m, holder: rand.Uint64() | 1}
	if err := m.change(ctx, writeTimeout, l.command(&pb.LockCertificates{Revision: revision})); err != nil {
		return nil, err
	}
	l.ctx, l.end = context.WithCancel(ctx)
	l.renewer.Go(l.renew)
	return l, nil
}

func (l *lease) command(op *pb.LockCertificates) *pb.ChangeCertificates {
	op.Node = l.m.node.ID()
	return &pb.ChangeCertificates{Holder: l.holder, Change: &pb.ChangeCertificates_Lock{Lock: op}}
}

func (l *lease) renew() {
	for ticks := time.Tick(leaseRenewal); ; {
		select {
		case <-l.ctx.Done():
			return
		case <-ticks:
		}
		if errors.Is(l.m.change(l.ctx, writeTimeout, l.command(&pb.LockCertificates{})), fsm.ErrCertificatesLocked) {
			l.end()
		}
	}
}

// write makes a change as the holder. An error ends the lease, so that a write whose outcome is
// unknown cannot overtake a later one.
func (l *lease) write(op *pb.ChangeCertificates) error {
	op.Holder = l.holder
	err := l.ctx.Err()
	if err == nil {
		err = l.m.change(l.ctx, heldWriteTimeout, op)
	}
	if err != nil && !errors.Is(err, fsm.ErrInvalidCommand) {
		l.end()
	}
	return err
}

func (l *lease) release() {
	l.end()
	l.renewer.Wait()
	_ = l.m.change(context.WithoutCancel(l.ctx), releaseTimeout, l.command(&pb.LockCertificates{Release: true})) // or it times out
}
