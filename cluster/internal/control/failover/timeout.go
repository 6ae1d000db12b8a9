package failover

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// Raft gives each election the same time. If the disks need more, every election times out, for
// ever.

const (
	// electionSyncs is how many syncs an election may take. It needs six in a row: two for the
	// candidate's ballot, and two each for a voter's term and vote.
	electionSyncs = 8

	// maxSlowElection limits the time that slow disks get. Raft uses the same timeout for a
	// transfer of leadership, which must end within leadership.StuckAfter.
	maxSlowElection = 5 * time.Second
	// maxElection limits the doubling. It suffices for syncs of 2 s.
	maxElection = 12 * time.Second
)

// TuneElections sets raft's election timeout until ctx ends: long enough for the slow disks that
// this node knows of, and twice as long after each term that has found no leader.
func (d *Detector) TuneElections(ctx context.Context) {
	configured := d.cfg.Raft.ReloadableConfig().ElectionTimeout
	seen := d.cfg.Raft.CurrentTerm()
	failed := 0

	for range pace.Ticks(ctx, d.cfg.Heartbeat) {
		term := d.cfg.Raft.CurrentTerm()
		leader := d.cfg.Router.Last()
		switch {
		case leader.ID != "" && leader.Term == term:
			failed = 0
		case term != seen:
			failed++ // counted before it has failed: raft reads the timeout as soon as it does
		}
		seen = term

		d.setElectionTimeout(electionTimeout(configured, d.cfg.Health.SlowestWrite(), failed))
	}
}

// electionTimeout returns the timeout for disks that take slowWrite, after some failed elections.
func electionTimeout(configured, slowWrite time.Duration, failed int) time.Duration {
	timeout := max(configured, min(electionSyncs*slowWrite, maxSlowElection))
	for range failed {
		timeout = min(2*timeout, maxElection)
	}

	return max(timeout, configured)
}

// setElectionTimeout may undo a concurrent change by upkeep.LogTuner, or be undone by it. Both
// repeat their change until raft has it.
func (d *Detector) setElectionTimeout(timeout time.Duration) {
	config := d.cfg.Raft.ReloadableConfig()
	if config.ElectionTimeout == timeout {
		return
	}

	config.ElectionTimeout = timeout
	if err := d.cfg.Raft.ReloadConfig(config); err != nil {
		d.cfg.Log.Warn("the election timeout stays as it is", "error", err)
	}
}
