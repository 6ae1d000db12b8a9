package identity

import (
	"maps"
	"math/rand/v2"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Recovery describes how a node becomes the only member.
type Recovery struct {
	// From is the node's last log entry.
	From raftlog.Position `json:"from"`
	// Empty is the number of empty entries up to From.
	Empty uint64 `json:"empty,omitempty"`
	// Term is that of the entries that the recovery adds to the log.
	Term uint64 `json:"term"`
	// Floor is set if the admin has given a floor, because clients have keys that the log lacks.
	Floor bool `json:"floor,omitempty"`
	// Lost has the addresses of the other members, by id.
	Lost map[string]string `json:"lost,omitempty"`
	// Cluster is set if the node is a copy. It is the id of the copy's own cluster.
	Cluster string `json:"cluster,omitempty"`
}

// PlanRecovery notes on disk that a recovery is about to make this node the cluster's only member. Call it
// before writing the recovery's log entries, so that SettleRecovery can finish the job after a crash.
//
// A recovery writes log entries that remove all other members. Without the note, a node that crashed right after
// that write would take the entries for ordinary removals. It would then tell the other nodes to stop, even if they
// are a working majority. Test: TestOpenCompletesARecoveryThatHasWrittenOnlyItsEntries in package recovery.
//
// Releases up to 0.11.0 ignore the note, so do not use them to start a node whose recovery was interrupted.
func (f *File) PlanRecovery(r Recovery) error {
	return f.update(func(h *history) error {
		h.Planned = &r
		return nil
	})
}

// SettleRecovery completes a planned recovery if the log, which ends at logEnd, has its entries.
// Otherwise it forgets the plan.
func (f *File) SettleRecovery(logEnd raftlog.Position) error {
	f.mu.Lock()
	planned := f.history.Planned
	f.mu.Unlock()

	switch {
	case planned == nil:
		return nil
	case logEnd.Term >= planned.Term:
		return f.Recover(*planned)
	}

	return f.update(func(h *history) error {
		h.Planned = nil
		return nil
	})
}

// Recover begins a lineage whose only member is this node. The node is no longer fenced afterwards.
func (f *File) Recover(r Recovery) error {
	id := rand.Uint64()
	now := time.Now()
	rounds := f.RecoveryRounds()

	return f.update(func(h *history) error {
		h.addLost(r.Lost, now)
		for range rounds {
			h.beginLineage(id, r)
		}

		switch {
		case r.Cluster != "":
			h.Cluster = r.Cluster
			h.Lost = nil
		case h.Fenced != nil && h.Fenced.Winner != nil:
			// The admin overrules the outcome of a split brain.
			h.Lineage.Chosen = max(h.Lineage.Chosen, h.Fenced.Winner.Chosen) + 1
		case r.Floor:
			h.Lineage.Chosen++
		}

		h.Peers = nil
		h.Fenced = nil
		h.Planned = nil
		return nil
	})
}

// addLost adds to the nodes that were left behind. The nodes of an earlier recovery stay in the list, because
// they may still run without knowing this node.
func (h *history) addLost(lost map[string]string, now time.Time) {
	if len(lost) == 0 {
		return
	}

	all := map[string]string{}
	maps.Copy(all, h.Lost)
	maps.Copy(all, lost)
	h.Lost = all
	h.LostAt = now
}

func (h *history) beginLineage(id uint64, r Recovery) {
	if h.Lineage.Count > 0 {
		h.Ancestors = appendBounded(h.Ancestors, h.Lineage, maxAncestors)
	}

	h.Lineage = Lineage{
		Count:    h.Lineage.Count + 1,
		ID:       id,
		From:     r.From,
		Empty:    r.Empty,
		NeverLed: true,
		Chosen:   h.Lineage.Chosen,
		Drill:    h.Lineage.Drill,
	}
}

// RecoveryRounds returns how many ranges of keys the next recovery of this node must skip, so that no key is issued
// twice. A recovery makes this node the cluster's only member. It skips a range of keys because the other members
// may have issued keys that this node does not know of. So the result is normally 1.
//
// The result is higher if this node had to stop because the other members carried on without it, and they went
// through more recoveries than it did. For example, n1 was never recovered, while n2 was recovered twice. n2 has
// skipped ranges 1 and 2, and now issues keys from range 3. So n1 must skip three ranges, and its recovery adds 3
// to Lineage.Count.
func (f *File) RecoveryRounds() int {
	own := f.Hello().Lineage.Count
	fenced := f.FenceReason()

	switch {
	case !fenced.Has(OtherLineage):
		return 1
	case fenced.Winner == nil:
		// Older releases did not record the winner. Assume that the winner was recovered once.
		return 2
	case fenced.Winner.Count > own:
		return 1 + int(min(fenced.Winner.Count-own, maxAncestors))
	}
	return 1
}

// RecordLeading clears Lineage.NeverLed, because the node is about to lead. That counts even if it
// cannot be written yet.
func (f *File) RecordLeading() error {
	changed := f.updateInMemory(func(h *history) bool {
		isFirstTime := h.Lineage.NeverLed
		h.Lineage.NeverLed = false
		return isFirstTime
	})
	if !changed {
		return nil
	}
	return f.Sync()
}
