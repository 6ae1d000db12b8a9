package issuer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// Enter registers a caller that is about to propose commands, and may borrow buffered keys for new links. While the
// leader is paused, for example during a leadership transfer, Enter reports false, and the caller must do neither.
//
// Otherwise the caller must call Leave when it has finished and put back any keys that its links did not use.
// Release waits up to borrowersTimeout for that before it empties the buffers.
func (is *Issuer) Enter() bool {
	// Count first. Then either Release waits for this caller, or the caller sees the pause.
	is.borrowers.Add(1)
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

// awaitBorrowers waits for the requests that may have borrowed keys for new links, that is, have called Enter
// but not yet Leave. These requests put the keys that they did not use back into the buffers.
//
// awaitBorrowers gives up after borrowersTimeout. If a request is still running when Release or Close empties
// the buffers, the keys that it did not use are wasted.
func (is *Issuer) awaitBorrowers(ctx context.Context, term uint64) {
	// A paused leader does not refill its buffers, so fail the requests that wait for a refill.
	for _, b := range is.buffersOf(term) {
		b.StopWaits()
	}

	ctx, cancel := context.WithTimeout(ctx, borrowersTimeout)
	defer cancel()

	for is.borrowers.Load() > 0 && ctx.Err() == nil {
		cancelable.Sleep(ctx, time.Millisecond)
	}
}

// releaseTimeout limits the wait for leases in progress, and then the wait for the log.
const releaseTimeout = 5 * time.Second

// stoppingTimeout is the shorter wait for leases when the leader stops. The node has little
// time to close, and the release needs some of it.
const stoppingTimeout = 2 * time.Second

// ReleaseMode says what the leader does after Release. That decides what happens if a lease in
// progress takes too long.
type ReleaseMode int

const (
	// MayResume is for a leader that keeps serving if the release fails. If a lease takes too long, Release
	// fails without emptying any buffer.
	MayResume ReleaseMode = iota
	// WillStop is for a node that is closing, and would lose any keys that it keeps. Release uses a shorter
	// timeout. If a lease takes too long, Release skips its buffer and empties the others.
	WillStop
)

// Release gives back the keys that the leader has reserved but not handed out. It empties all buffers, and
// proposes log entries that mark their keys as unused again. The caller must first stop new requests by
// pausing the leader. After a successful Release, the node issues no keys until Resume or a new term.
//
// If a proposal fails, Release puts the keys back into the buffers only if the proposal definitely never reached
// the log. Otherwise the entry might still commit. The keys would then be both in a buffer and marked as unused,
// and could be issued twice.
func (is *Issuer) Release(ctx context.Context, term uint64, mode ReleaseMode) error {
	is.awaitBorrowers(ctx, term)
	buffers := is.buffersOf(term)
	if buffers == nil {
		return failure.ErrNotLeader
	}

	locked, failed := lockBuffers(ctx, buffers, mode)
	defer unlockBuffers(locked)
	if failed != nil && mode == MayResume {
		return failed
	}

	// The leader serves no requests meanwhile, so use as few log entries as possible.
	releases := drainBuffers(locked)
	for len(releases) > 0 {
		count, bytes := fitIntoEntry(releases)
		failed = errors.Join(failed, is.proposeReleases(ctx, releases[:count], bytes))
		releases = releases[count:]
	}
	return failed
}

// lockBuffers takes each buffer's Leasing lock, which waits for a refill in progress and blocks new refills.
// Without the locks, a refill could deliver keys after Release has emptied the buffers, and those keys would
// be wasted.
//
// If a refill takes too long, lockBuffers returns an error together with the buffers that it did lock. The
// caller must unlock the returned buffers, with or without an error.
func lockBuffers(ctx context.Context, buffers map[string]*keybuf.Buffer, mode ReleaseMode) (locked map[string]*keybuf.Buffer, err error) {
	timeout := releaseTimeout
	if mode == WillStop {
		timeout = stoppingTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	locked = make(map[string]*keybuf.Buffer, len(buffers))
	for space, b := range buffers {
		if b.Leasing.Lock(ctx) == nil {
			locked[space] = b
			continue
		}

		err = stillLeasingError(space)
		// A leader that can keep serving gives up. A node that is stopping saves what keys it can.
		if mode == MayResume {
			break
		}
	}
	return locked, err
}

func unlockBuffers(locked map[string]*keybuf.Buffer) {
	for _, b := range locked {
		b.Leasing.Unlock()
	}
}

// bufferRelease is the command that returns the keys of a drained buffer.
type bufferRelease struct {
	buffer  *keybuf.Buffer
	command *pb.Command
}

// drainBuffers empties the buffers, and returns a release for each that has keys to return, or has
// handed out keys since its last report. The log would count unreported keys as lost.
func drainBuffers(buffers map[string]*keybuf.Buffer) []bufferRelease {
	var releases []bufferRelease
	for space, b := range buffers {
		grants, handedOut := b.Drain()
		if len(grants) == 0 && handedOut == 0 {
			continue
		}

		cmd := releaseCommand(&pb.Release{Keyspace: space, Grants: grants, HandedOut: handedOut})
		releases = append(releases, bufferRelease{buffer: b, command: cmd})
	}
	return releases
}

// fitIntoEntry returns how many of the first releases go into one log entry, and their size. That
// is at least one.
func fitIntoEntry(releases []bufferRelease) (count, bytes int) {
	for _, release := range releases {
		bytes += proto.Size(release.command)
		count++
		if count >= propose.MaxEntryCommands || bytes >= propose.MaxEntryBytes {
			break
		}
	}
	return count, bytes
}

// proposeReleases proposes the releases in one log entry. A buffer whose release was certainly not
// proposed gets its keys back. In any doubt it does not, because they could be issued twice.
func (is *Issuer) proposeReleases(ctx context.Context, releases []bufferRelease, bytes int) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()

	commands := make([]*pb.Command, len(releases))
	for i, release := range releases {
		commands[i] = release.command
	}

	var returned uint64
	var failed error
	for i, answer := range is.cfg.Proposer.Submit(ctx, commands, bytes) {
		err := answer.Err
		if err == nil {
			returned += answer.Result.Count
			err = fsm.ResultError(answer.Result)
		}
		if err == nil {
			continue
		}

		notProposed := answer.Result == nil && !errors.Is(err, fsm.ErrOutcomeUnknown)
		if notProposed {
			releases[i].buffer.Undrain()
		}

		// All releases usually fail for the same reason, so one error is enough.
		failed = err
	}

	is.cfg.Log.Info("buffered keys returned", "keyspaces", len(releases), "count", returned)
	return failed
}

// releaseCommand wraps a release in a command.
func releaseCommand(op *pb.Release) *pb.Command {
	return &pb.Command{Op: &pb.Command_Release{Release: op}}
}

// Quiesce waits until no more keys are on their way into the buffers. It waits for running requests to put
// back the keys that they did not use, and then for refills in progress. Both waits have a timeout. The
// caller must first stop new requests and refills by pausing the leader.
//
// Call Quiesce before a leadership transfer. The leader then gives back the keys that are in its buffers, so any
// key that arrived later would be wasted. Quiesce only waits. The keys are given back by Release or, if the
// leader's disk is too slow for that, through the next leader (see Leftovers).
func (is *Issuer) Quiesce(ctx context.Context, term uint64) error {
	is.awaitBorrowers(ctx, term)

	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()

	for space, b := range is.buffersOf(term) {
		// The lock is only taken to wait for a lease in progress. The pause prevents new ones.
		if b.Leasing.Lock(ctx) != nil {
			return stillLeasingError(space)
		}
		b.Leasing.Unlock()
	}
	return nil
}

func stillLeasingError(space string) error {
	return fmt.Errorf("%w: keys of key space %q are still being leased", failure.ErrBusy, space)
}

// Resume reopens the buffers after Release and ends the pause, if the node still leads in the
// term. It holds the lock, so that it cannot end a pause of the next term.
func (is *Issuer) Resume(term uint64) {
	is.mu.Lock()
	defer is.mu.Unlock()

	// If the term is ending, there is nothing to resume. Each new term starts without a pause.
	if is.open == nil || is.open.term != term || !is.cfg.Leadership.IsElected(term) {
		return
	}

	for _, b := range is.open.buffers {
		b.Reopen(term, time.Now())
	}
	is.cfg.Leadership.Unpause()
}
