package identity

import (
	"cmp"
	"math"
	"slices"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Lineage names a recovery and the nodes that descend from it. The zero value means no recovery.
type Lineage struct {
	Count uint64           `json:"count"` // of the recoveries so far
	ID    uint64           `json:"id"`    // random
	From  raftlog.Position `json:"from"`  // the survivor's last entry

	// Chosen rises when an admin recovers with a floor, or recovers a node that has yielded.
	Chosen uint64 `json:"chosen,omitempty"`
	// Untried: the survivor has not led yet. Builds before command set 12 rank lineages by it.
	Untried bool `json:"untried,omitempty"`
	// Drill is only inherited. Builds before command set 13 set it in a recovered copy instead
	// of giving that a new cluster id, so it counts as part of the id.
	Drill uint64 `json:"branch,omitempty"`
}

// Same reports whether both name the same recovery.
func (l Lineage) Same(other Lineage) bool { return l.Count == other.Count && l.ID == other.ID }

// after reports whether this is the later of two lineages. The answer never changes.
func (l Lineage) after(other Lineage) bool {
	return cmp.Or(
		cmp.Compare(l.Chosen, other.Chosen),
		cmp.Compare(l.Count, other.Count),
		cmp.Compare(l.From.Term, other.From.Term),
		cmp.Compare(l.From.Index, other.From.Index),
		cmp.Compare(l.ID, other.ID),
	) > 0
}

// maxAncestors is how many earlier recoveries a card lists.
const maxAncestors = 16

// UnknownChange is Hello.Changed of a node that cannot tell. It counts as a change after every fork.
var UnknownChange = raftlog.Position{Index: math.MaxUint64}

// recovery returns the node's recovery with this count, or the zero value if the card does not
// list it.
func (c Hello) recovery(count uint64) Lineage {
	for _, l := range append(slices.Clip(c.Ancestors), c.Lineage) {
		if l.Count == count {
			return l
		}
	}
	return Lineage{}
}

// fork returns the last entry that two lineages can share, or zero if their cards do not reach
// back that far.
func fork(a, b Hello) raftlog.Position {
	var shared uint64 // recoveries
	for _, l := range append(slices.Clip(a.Ancestors), a.Lineage) {
		if b.recovery(l.Count).Same(l) {
			shared = l.Count
		}
	}
	ours, theirs := a.recovery(shared+1).From, b.recovery(shared+1).From
	if a.Lineage.Count == shared || b.Lineage.Count > shared && theirs.Before(ours) {
		return theirs
	}
	return ours
}
