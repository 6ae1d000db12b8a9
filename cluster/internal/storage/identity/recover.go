package identity

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Recovery describes how a node becomes the only member.
type Recovery struct {
	From    raftlog.Position  // its last entry
	Floor   bool              // clients have keys that its log lacks
	Lost    map[string]string // the addresses of the other members
	Cluster string            // if set, the node is a copy, and this is the id of its own cluster
}

// Recover begins a lineage whose only member is this node. It lifts a verdict.
func (f *File) Recover(r Recovery) error {
	id, now, rounds := rand.Uint64(), time.Now(), f.RecoveryRounds()
	return f.update(func(h *history) error {
		if len(r.Lost) > 0 { // those of an earlier recovery may still run, and not know this node
			lost := map[string]string{}
			maps.Copy(lost, h.Lost)
			maps.Copy(lost, r.Lost)
			h.Lost, h.LostAt = lost, now
		}

		for range rounds {
			if h.Lineage.Count > 0 {
				h.Ancestors = append(slices.Clone(h.Ancestors[max(len(h.Ancestors)+1-maxAncestors, 0):]), h.Lineage)
			}
			h.Lineage = Lineage{
				Count:   h.Lineage.Count + 1,
				ID:      id,
				From:    r.From,
				Untried: true,
				Chosen:  h.Lineage.Chosen,
				Drill:   h.Lineage.Drill,
			}
		}

		switch {
		case r.Cluster != "":
			h.Cluster, h.Lost = r.Cluster, nil
		case h.Verdict != nil && h.Verdict.Winner != nil:
			h.Lineage.Chosen = max(h.Lineage.Chosen, h.Verdict.Winner.Chosen) + 1
		case r.Floor:
			h.Lineage.Chosen++
		}

		h.Peers, h.Verdict = nil, nil
		return nil
	})
}

// RecoveryRounds returns for how many recoveries the next one counts. Each burns keys. A node
// that has yielded must first burn as many as the other side has, or it would continue with the
// very keys that the other side has issued.
func (f *File) RecoveryRounds() int {
	own := f.Hello().Lineage.Count
	switch verdict := f.FenceReason(); {
	case verdict == nil || verdict.Reason != OtherLineage:
	case verdict.Winner == nil: // older builds did not record it
		return 2
	case verdict.Winner.Count > own:
		return 1 + int(min(verdict.Winner.Count-own, maxAncestors))
	}
	return 1
}

// RecordLeading records that the node is about to lead. It counts even if it cannot be saved yet.
func (f *File) RecordLeading() error {
	if f.note(func(h *history) (was bool) {
		was, h.Lineage.Untried = h.Lineage.Untried, false
		return was
	}) {
		return f.Sync()
	}
	return nil
}

// Lost returns the addresses of the members that a recovery has left behind, by id. A copy has
// none. The caller must not change the map.
func (f *File) Lost() map[string]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now.Lost
}
