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
// in flight, and a transfer waits for it, so that it loses no keys.

// takeOversize gets keys with an oversize lease. The log counts them as buffered until the leader
// reports that they were issued. If the leader crashes before that, they count as lost.
func (is *Issuer) takeOversize(ctx context.Context, b *keybuf.Buffer, space string, count int, to recipient) ([]keybuf.Grant, error) {
	if b.Leasing.Lock(ctx) != nil {
		return nil, failure.ErrBusy
	}

	term, err := is.cfg.Leadership.Leading()
	if err != nil || is.cfg.Leadership.Paused() {
		b.Leasing.Unlock()
		return nil, failure.ErrNotLeader
	}

	call := &oversizeCall{
		buffer: b,
		space:  space,
		term:   term,
		count:  uint64(count),
		to:     to,
		done:   make(chan struct{}),
	}

	// The task unlocks Leasing, because it may outlive the caller. It keeps the trace of the
	// request, but is only canceled when the node closes.
	traced := context.WithoutCancel(ctx)
	is.cfg.Spawn(func(running context.Context) {
		defer b.Leasing.Unlock()

		ctx, cancel := context.WithCancel(traced)
		defer cancel()
		stopWatching := context.AfterFunc(running, cancel)
		defer stopWatching()

		is.serveOversize(ctx, call)
	})

	return call.wait(ctx)
}

// oversizeCall is a caller that waits for a lease of its own.
type oversizeCall struct {
	buffer *keybuf.Buffer
	space  string
	term   uint64
	count  uint64
	to     recipient

	// claim is taken by whichever comes first: the answer, or the caller giving up.
	claim await.Claim

	// The answer is valid once done is closed.
	grants []keybuf.Grant
	err    error
	done   chan struct{}
}

// wait returns the answer, or ErrBusy if ctx ends before there is one. If wait takes the claim,
// serveOversize learns that the caller has given up, and releases the keys.
func (c *oversizeCall) wait(ctx context.Context) ([]keybuf.Grant, error) {
	select {
	case <-c.done:
	case <-ctx.Done():
		if c.claim.Take() {
			return nil, failure.ErrBusy
		}
		// The answer has won the race, and is about to be delivered.
		<-c.done
	}
	return c.grants, c.err
}

// serveOversize leases the keys of a call and answers it. If the caller does not get the keys, it
// releases them.
func (is *Issuer) serveOversize(ctx context.Context, call *oversizeCall) {
	lease, err := is.leaseOversize(ctx, call)

	callerWaits := call.claim.Take()
	if callerWaits && err == nil {
		// The buffer gets none of these keys, but it reports them to the log as handed out. It must
		// also record the lease's log index: links can only be created under keys of leases up to
		// that index (see Holds).
		call.to.recordOversize(call.buffer, lease.OversizeLease)
		call.buffer.RecordLease(call.term, lease.index, 0, nil)
		call.grants = lease.Keys
		close(call.done)
		return
	}

	if callerWaits {
		call.err = err
		close(call.done)
	}
	is.releaseUnissued(ctx, call.term, call.space, lease.grants)
}

// oversizeLease is what was leased for one caller, perhaps with several log entries.
type oversizeLease struct {
	keybuf.OversizeLease
	grants []*pb.Grant // all granted positions, including those that the encoder has left out
	index  uint64      // the log index of the last entry
}

// leaseOversize leases until it has call.count keys. One lease may not be enough: the log may grant
// fewer positions, and the encoder leaves out reserved and blocked words. After an error,
// leaseOversize returns what it has leased so far, for the caller to release.
func (is *Issuer) leaseOversize(ctx context.Context, call *oversizeCall) (oversizeLease, error) {
	var lease oversizeLease
	lease.Term = call.term

	for missing := call.count; missing > 0; missing = call.count - keybuf.CountKeys(lease.Keys) {
		result, err := is.leaseOversizeOnce(ctx, call, missing)
		if err != nil {
			return lease, err
		}
		lease.grants = append(lease.grants, result.Grants...)
		lease.Positions += result.Count
		lease.index = result.Index

		keys, err := is.Encode(call.space, result.Grants)
		if err != nil {
			return lease, err
		}
		// If the key space has grown meanwhile, this drops the shorter keys, and the loop replaces
		// them.
		lease.Keys = keybuf.SameTier(lease.Keys, keys)
	}
	return lease, nil
}

// leaseOversizeOnce leases count positions for a call. It abandons a lease whose outcome is
// unknown, or that was applied in another term. The error is then ErrNotLeader, so that the request
// is retried.
func (is *Issuer) leaseOversizeOnce(ctx context.Context, call *oversizeCall, count uint64) (*pb.Result, error) {
	// All keys of a request must have the same length, so LastLength asks for the newest one. The
	// flag also makes the log refuse the lease if blocked or excluded keys leave too few. So from
	// the command set cmdset.Exclusions on, it is set even if the key space has only one length.
	newestTierOnly := is.hasGrown(call.space) || is.cfg.Machine.Version() >= cmdset.Exclusions
	op := &pb.Lease{Keyspace: call.space, Count: count, LastLength: newestTierOnly}

	result, err := is.leaseKeys(ctx, call.buffer, op, needAll)
	switch {
	case errors.Is(err, fsm.ErrOutcomeUnknown):
		return nil, failure.ErrNotLeader
	case err != nil:
		return nil, err
	case result.Term != call.term:
		return nil, failure.ErrNotLeader
	}
	return result, nil
}

// releaseUnissued returns keys that nobody has received to unused_keys, unless the term ends first.
// Nobody can have created a link under one of them, because the buffer has recorded neither their
// lease nor a later one. That stays true only while the caller holds Buffer.Leasing.
//
// On a completely full disk it abandons the keys, because the log may refuse the release for hours.
// Meanwhile a transfer of leadership would wait for Leasing, and requests would time out instead of
// learning that the disk is full.
func (is *Issuer) releaseUnissued(ctx context.Context, term uint64, space string, grants []*pb.Grant) {
	if len(grants) == 0 {
		return
	}

	cmd := releaseCommand(&pb.Release{Keyspace: space, Grants: grants})
	for is.cfg.Leadership.IsElected(term) && ctx.Err() == nil {
		answer := is.proposeInTerm(ctx, cmd)
		// A release that may have succeeded is not retried: in doubt, keys are lost.
		if answer.Err == nil || failure.MaybeDone(answer.Err) {
			return
		}

		if _, completelyFull := is.cfg.Disk.Fullness(); completelyFull {
			is.cfg.Log.Warn("leased keys are lost", "keyspace", SpaceName(space), "reason", failure.ErrDiskFull)
			return
		}
		await.Sleep(ctx, fillRetry)
	}
}
