package identity

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Recovery describes how a node becomes the only member.
type Recovery struct {
	From    raftlog.Position  // its last entry
	Address string            // that it has had as a member
	Lost    map[string]string // the addresses of the other members
	Cluster string            // if set, the node is a copy, and this is the id of its own cluster
}

// Recover begins a lineage whose only member is this node. It lifts a verdict.
func (f *File) Recover(r Recovery) error {
	id, now, rounds := rand.Uint64(), time.Now(), f.RecoveryRounds()
	return f.update(func(h *history) error {
		if len(r.Lost) > 0 { // an only member keeps looking for those of its last recovery
			h.Lost, h.LostAt, h.Origin = r.Lost, now, r.Address
		}
		for range rounds {
			if h.Lineage.Count > 0 {
				h.Ancestors = append(slices.Clone(h.Ancestors[max(len(h.Ancestors)+1-maxAncestors, 0):]), h.Lineage)
			}
			h.Lineage = Lineage{Count: h.Lineage.Count + 1, ID: id, From: r.From, Untried: true, Chosen: h.Lineage.Chosen, Branch: h.Lineage.Branch}
		}
		switch {
		case r.Cluster != "":
			h.Cluster, h.Lost = r.Cluster, nil
		case h.Verdict == nil:
		case h.Verdict.Reason == Twin:
			h.drill()
		case h.Verdict.Winner != nil:
			h.Lineage.Chosen = h.Verdict.Winner.Chosen + 1
		}
		h.Peers, h.Verdict = nil, nil
		return nil
	})
}

// RecoveryRounds returns for how many recoveries the next one counts. Each burns keys. A node that has yielded must
// first burn as many as the other side has, or it would continue with the very keys that the other side has issued.
func (f *File) RecoveryRounds() int {
	own := f.Card().Lineage.Count
	switch verdict := f.Verdict(); {
	case verdict == nil || verdict.Reason != OtherLineage:
	case verdict.Winner == nil: // older builds did not record it
		return 2
	case verdict.Winner.Count > own:
		return 1 + int(min(verdict.Winner.Count-own, maxAncestors))
	}
	return 1
}

// Tried records that the node is about to lead. It counts even if it cannot be saved yet.
func (f *File) Tried() error {
	if f.note(func(h *history) (was bool) { was, h.Lineage.Untried = h.Lineage.Untried, false; return was }) {
		return f.Sync()
	}
	return nil
}

// Drill is told of a process with this node's disk at this node's former address. If this node was recovered and
// that one was not, this node is the copy. Drill reports whether that is news.
func (f *File) Drill(twin Card) bool {
	return f.note(func(h *history) bool {
		return (h.Lineage.Untried || h.Lineage.Count > twin.Lineage.Count) && h.drill()
	})
}

func (h *history) drill() (news bool) {
	news = h.Lineage.Branch != h.Lineage.ID
	h.Lineage.Branch, h.Lost = h.Lineage.ID, nil
	return news
}

// Lost returns the addresses of the members that a recovery has left behind, by id. A drill has none. The caller
// must not change the map.
func (f *File) Lost() map[string]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now.Lost
}

// Origin returns the address that this node had among the lost members, or "" if there are none.
func (f *File) Origin() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.now.Lost) == 0 {
		return ""
	}
	return f.now.Origin
}
