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

// CountLost updates the count of lost keys after a change of leader. Keys are lost if they were still in an
// earlier leader's buffer when its term ended. The state machine counts these keys when the new leader first
// leases or releases keys of the key space. In an idle key space that never happens, so CountLost proposes a
// release of zero keys.
//
// Every new leader runs CountLost. It returns when all key spaces are up to date, or when ctx ends.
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

// proposeEmptyReleases finds the key spaces that still count keys as buffered by an earlier leader, and
// proposes an empty release for each. The release makes the state machine count these keys as lost.
// allCounted is true if no key space needed a release.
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
