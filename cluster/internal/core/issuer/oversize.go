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

// A request for more keys than Buffer.MaxRequest bypasses the buffer, and gets a lease of its own: an
// oversize lease. A lease cannot be withdrawn once it is proposed. So if the client gives up, the leader
// still waits for the lease, and then releases the keys.
//
// The leader holds the lock Buffer.Leasing the whole time. So if the term ends suddenly, each key space loses
// the keys of at most one oversize lease in flight. A planned leadership transfer waits for the lock, so that
// these keys are not lost.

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
		// These keys bypass the buffer, but the buffer must know two things. It needs the number of keys,
		// to report them to the log as handed out. And it needs the lease's log index, because clients can
		// create links only under keys that were leased up to that index (see Holds).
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

// leaseOversize proposes leases until it has call.count keys. One lease may not be enough: the state
// machine may grant fewer positions than requested, and the encoder drops keys that are reserved words or
// contain a blocked word. After an error, leaseOversize returns what it has leased so far, and the caller
// must release it.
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

// leaseOversizeOnce leases up to count keys. If the outcome is unknown, or the lease was applied in another
// term, nobody gets its keys. leaseOversizeOnce then returns ErrNotLeader, which makes the client's node
// retry the request.
func (is *Issuer) leaseOversizeOnce(ctx context.Context, call *oversizeCall, count uint64) (*pb.Result, error) {
	// Lease.LastLength takes the keys from the newest tier (key length), because all keys of a request must
	// be equally long. The flag has a second effect: the state machine refuses the lease if too few keys
	// remain after skipping blocked and excluded ones. So once the command set supports exclusions, the
	// flag is set even for a key space with only one tier.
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

// releaseUnissued moves the keys of an oversize lease that nobody received back to unused_keys. If the
// release definitely failed, releaseUnissued retries until the term ends.
//
// The release does not check whether a client guessed one of the keys and created a link under it. That
// cannot have happened: such a link needs a key of a lease up to the newest one that the buffer has recorded
// (see Holds), and this lease is newer. The caller must hold Buffer.Leasing, so that the buffer records no
// further lease in the meantime.
//
// If the disk is completely full, releaseUnissued abandons the keys, because the release could fail for
// hours. All that time, the lock would block a leadership transfer, and requests would time out instead of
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
