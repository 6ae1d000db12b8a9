package issuer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Enter reports whether the caller may borrow keys and propose commands. It reports false
// during a pause. Otherwise the caller must call Leave when it has repaid its loans. Release
// waits for that.
func (is *Issuer) Enter() bool {
	is.borrowers.Add(1) // count first: either Release waits for this caller, or the caller sees the pause
	if is.cfg.Leadership.Paused() {
		is.Leave()
		return false
	}
	return true
}

// Leave undoes Enter.
func (is *Issuer) Leave() { is.borrowers.Add(-1) }

// borrowersTimeout limits how long Release waits for callers to leave.
const borrowersTimeout = 2 * time.Second

// awaitBorrowers waits until no caller holds keys that it has not used yet. Those that wait for
// more keys fail.
func (is *Issuer) awaitBorrowers(ctx context.Context, term uint64) {
	for _, b := range is.buffersOf(term) {
		b.StopWaits()
	}
	ctx, cancel := context.WithTimeout(ctx, borrowersTimeout)
	defer cancel()
	for is.borrowers.Load() > 0 && ctx.Err() == nil {
		await.Sleep(ctx, time.Millisecond)
	}
}

// releaseTimeout limits the wait for leases in progress, and then the wait for the log.
const releaseTimeout = 5 * time.Second

// stoppingTimeout is the shorter wait for leases when the leader stops. The node has little
// time to close, and the release needs some of it.
const stoppingTimeout = 2 * time.Second

// Release empties the buffers of the term and returns their keys through the log. The caller
// has paused the leader. From then on, the node issues no keys until Resume or a new term.
//
// Release uses as few entries as possible, because the leader serves no requests meanwhile. A
// buffer gets its keys back only if its release was certainly not proposed. If a lease in
// progress times out, Release empties no buffer; if the node is stopping, it skips only the
// buffer of that lease.
func (is *Issuer) Release(ctx context.Context, term uint64, stopping bool) error {
	is.awaitBorrowers(ctx, term)
	buffers := is.buffersOf(term)
	if buffers == nil {
		return failure.ErrNotLeader
	}

	timeout := releaseTimeout
	if stopping {
		timeout = stoppingTimeout
	}

	lockCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	var failed error
	for space, b := range buffers {
		if b.Leasing.Lock(lockCtx) == nil {
			defer b.Leasing.Unlock()
			continue
		}
		failed = stillLeasing(space)
		if !stopping {
			return failed
		}
		delete(buffers, space)
	}

	var releases []release
	for space, b := range buffers {
		left, handedOut := b.Drain()
		if len(left) == 0 && handedOut == 0 {
			continue
		}
		releases = append(releases, release{b, &pb.Command{Op: &pb.Command_Release{
			Release: &pb.Release{Keyspace: space, Grants: left, HandedOut: handedOut}}}})
	}

	for len(releases) > 0 {
		count, bytes := 0, 0
		for count < min(len(releases), propose.MaxEntryCommands) && (count == 0 || bytes < propose.MaxEntryBytes) {
			bytes += proto.Size(releases[count].command)
			count++
		}
		failed = errors.Join(failed, is.release(ctx, releases[:count], bytes))
		releases = releases[count:]
	}

	return failed
}

// Quiesce waits until no key is on its way into or out of a buffer, so that Leftovers will have
// all that were not issued. The caller has paused the leader.
func (is *Issuer) Quiesce(ctx context.Context, term uint64) error {
	is.awaitBorrowers(ctx, term)
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	for space, b := range is.buffersOf(term) {
		if b.Leasing.Lock(ctx) != nil {
			return stillLeasing(space)
		}
		b.Leasing.Unlock()
	}
	return nil
}

func stillLeasing(space string) error {
	return fmt.Errorf("%w: keys of key space %q are still being leased", failure.ErrBusy, space)
}

// release is what one buffer returns.
type release struct {
	buffer  *keybuf.Buffer
	command *pb.Command
}

// release proposes the releases in one log entry.
func (is *Issuer) release(ctx context.Context, releases []release, bytes int) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()

	commands := make([]*pb.Command, len(releases))
	for i, r := range releases {
		commands[i] = r.command
	}

	var returned uint64
	var failed error
	for i, a := range is.cfg.Proposer.Submit(ctx, commands, bytes) {
		if a.Err == nil {
			returned += a.Result.Count
			a.Err = fsm.ResultError(a.Result)
		}
		if a.Err == nil {
			continue
		}
		if a.Result == nil && !errors.Is(a.Err, fsm.ErrOutcomeUnknown) { // it was certainly not proposed
			releases[i].buffer.Undrain()
		}
		failed = a.Err // usually the same error for all releases
	}

	is.cfg.Log.Info("buffered keys returned", "keyspaces", len(releases), "count", returned)
	return failed
}

// Resume reopens the buffers after Release and ends the pause, if the node still leads in the
// term. It holds the lock, so that it cannot end a pause of the next term.
func (is *Issuer) Resume(term uint64) {
	is.mu.Lock()
	defer is.mu.Unlock()
	if open := is.open; open == nil || open.term != term || !is.cfg.Leadership.IsElected(term) {
		return // the term is ending; a new one begins by itself
	}
	for _, b := range is.open.buffers {
		b.Reopen(term, time.Now())
	}
	is.cfg.Leadership.Unpause()
}
