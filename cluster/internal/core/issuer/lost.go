package issuer

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// lostDelay is the pause before each attempt of CountLost. It keeps the entry out of the way of
// the first requests after an election.
const lostDelay = time.Second

// CountLost makes the log count as lost the keys that earlier leaders have left in their buffers.
// The state machine does so at a key space's first lease or release in a term, and an idle key
// space has neither. Each new leader runs CountLost, which returns when all are counted, or when
// ctx ends.
func (is *Issuer) CountLost(ctx context.Context) {
	for {
		await.Sleep(ctx, lostDelay)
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

// proposeEmptyReleases proposes an empty release for each key space with keys in a buffer of an
// earlier term, which makes the state machine count them as lost. It reports whether there was no
// such key space.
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
