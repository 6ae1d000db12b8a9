package issuer

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// lostDelay is the pause before each attempt of CountLost. It keeps the entry out of the way of
// the first requests after an election.
const lostDelay = time.Second

// CountLost brings the statistics of lost keys up to date after a change of leader. A key is lost if it was
// still in a leader's buffer when that leader's term ended. Every new leader runs CountLost. It returns when
// all key spaces are up to date, or when ctx ends.
//
// The state machine counts a key space's lost keys when it applies the new leader's first command that reserves or
// gives back keys there. An idle key space gets no such command. So CountLost sends one that gives back zero keys.
func (is *Issuer) CountLost(ctx context.Context) {
	for {
		cancelable.Sleep(ctx, lostDelay)
		if ctx.Err() != nil {
			return
		}
		// A paused leader must not propose anything.
		if !is.Enter() {
			continue
		}

		allCounted := is.proposeEmptyReleases(ctx)
		is.Leave()
		if allCounted {
			return
		}
	}
}

// proposeEmptyReleases makes the state machine count the keys in an earlier leader's buffers as lost. The state
// machine does that only when the new leader reserves or gives back keys. So for each key space that still shows
// the old keys as buffered, proposeEmptyReleases proposes a command that gives back zero keys.
//
// allCounted is true if no key space needed such a command.
func (is *Issuer) proposeEmptyReleases(ctx context.Context) (allCounted bool) {
	term, err := is.cfg.Leadership.Leading()
	if err != nil {
		return false
	}

	rows, err := is.cfg.Machine.Keyspaces()
	var commands []*pb.Command
	for _, row := range rows {
		hasOldBuffer := row.Buffered > 0 && row.BufferTerm != term
		if hasOldBuffer && len(commands) < propose.MaxEntryCommands {
			commands = append(commands, releaseCommand(&pb.Release{Keyspace: row.Name}))
		}
	}
	if len(commands) == 0 {
		return err == nil
	}

	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()

	// The answers do not matter: the next attempt sees in the rows what has failed.
	is.cfg.Proposer.Submit(ctx, commands, propose.Size(commands))
	return false
}
