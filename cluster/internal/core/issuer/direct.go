package issuer

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// A request for more keys than the buffer may give gets a lease of its own. A proposed lease
// cannot be withdrawn, so the leader waits for it even if the caller gives up, and then
// releases the keys. It holds Buffer.Leasing throughout. So a term ends with at most one lease
// in flight, and a transfer waits for it (P7).

// takeDirect leases keys for one caller. The log counts them as buffered until the leader
// reports that they were issued. So if the term ends first, they are counted as lost with it.
func (is *Issuer) takeDirect(ctx context.Context, b *keybuf.Buffer, space string, count int, l *keybuf.Loan) ([]keybuf.Grant, error) {
	if b.Leasing.Lock(ctx) != nil {
		return nil, failure.ErrBusy
	}

	term, err := is.cfg.Leadership.Leading()
	if err != nil || is.cfg.Leadership.Paused() {
		b.Leasing.Unlock()
		return nil, failure.ErrNotLeader
	}

	c := &directCall{done: make(chan struct{})}
	traced := context.WithoutCancel(ctx)
	is.cfg.Spawn(func(running context.Context) {
		defer b.Leasing.Unlock()

		ctx, cancel := context.WithCancel(traced)
		defer cancel()
		defer context.AfterFunc(running, cancel)()

		lease, err := is.leaseDirect(ctx, b, term, space, uint64(count))
		if c.claim.Take() {
			if c.err = err; err == nil {
				c.grants = lease.keys
				b.RecordDirect(term, lease.count, lease.keys, l)
				b.RecordLease(term, lease.index, 0, nil)
				close(c.done)
				return
			}
			close(c.done)
		}

		is.releaseUnissued(ctx, term, space, lease.grants)
	})

	select {
	case <-c.done:
	case <-ctx.Done():
		if c.claim.Take() {
			return nil, failure.ErrBusy
		}
		<-c.done
	}
	return c.grants, c.err
}

// directCall is a caller that waits for a lease of its own.
type directCall struct {
	claim  await.Claim // taken when the lease is answered, or when the caller gives up
	grants []keybuf.Grant
	err    error
	done   chan struct{}
}

// directLease is what was leased for one caller.
type directLease struct {
	keys         []keybuf.Grant
	grants       []*pb.Grant // all granted positions, including those that the encoder has left out
	count, index uint64      // the number of those positions, and the log index of the last lease
}

// leaseDirect leases until it has count keys that are not blocked. After an error, it returns
// what it has leased so far.
func (is *Issuer) leaseDirect(ctx context.Context, b *keybuf.Buffer, term uint64, space string, count uint64) (lease directLease, _ error) {
	for left := count; left > 0; left = count - keybuf.CountKeys(lease.keys) {
		// From version 13 on, LastLength also makes the log refuse the lease if it cannot grant
		// all keys.
		lastLength := is.hasGrown(space) || is.cfg.Machine.Version() >= cmdset.Exclusions
		result, err := is.leaseKeys(ctx, b, &pb.Lease{Keyspace: space, Count: left, LastLength: lastLength}, true)
		if errors.Is(err, fsm.ErrOutcomeUnknown) || err == nil && result.Term != term {
			return lease, failure.ErrNotLeader
		}
		if err != nil {
			return lease, err
		}

		lease.grants = append(lease.grants, result.Grants...)
		lease.count = lease.count + result.Count
		lease.index = result.Index
		encoded, err := is.Encode(space, result.Grants)
		if err != nil {
			return lease, err
		}
		lease.keys = keybuf.SameLength(lease.keys, encoded)
	}
	return lease, nil
}

// releaseUnissued returns keys that nobody has received, unless the term ends first. Nobody can
// have bound one of them, because the buffer has not recorded their lease. That is only true
// while the caller holds Leasing.
//
// On a completely full disk it abandons the keys. The log may refuse them for hours, and
// meanwhile a transfer would wait for the lock, and callers would time out instead of learning
// that the disk is full.
func (is *Issuer) releaseUnissued(ctx context.Context, term uint64, space string, grants []*pb.Grant) {
	cmd := &pb.Command{Op: &pb.Command_Release{Release: &pb.Release{Keyspace: space, Grants: grants}}}
	for len(grants) > 0 && is.cfg.Leadership.IsElected(term) && ctx.Err() == nil {
		if a := is.proposeInTerm(ctx, cmd); a.Err == nil || failure.MaybeDone(a.Err) {
			return
		}
		if _, completelyFull := is.cfg.Disk.Fullness(); completelyFull {
			is.cfg.Log.Warn("leased keys are lost", "keyspace", SpaceName(space), "reason", failure.ErrDiskFull)
			return
		}
		await.Sleep(ctx, fillRetry)
	}
}
