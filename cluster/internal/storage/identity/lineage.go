package identity

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// A recovery forks the log. If the nodes that it has left behind run again, the cluster has two sides. A node stops
// when it meets a side that serves and outranks its own. A side that cannot serve, such as a minority, stops nobody.
// A lone survivor also stops if a side in use takes it for a stranger, and so would never stop for it.

// Lineage names a recovery and the nodes that descend from it. The zero value means no recovery.
type Lineage struct {
	Count uint64           `json:"count"` // of the recoveries so far
	ID    uint64           `json:"id"`    // random
	From  raftlog.Position `json:"from"`  // the survivor's last entry

	// Chosen rises above that of the other side when an admin recovers a node that has yielded.
	Chosen uint64 `json:"chosen,omitempty"`
	// Untried: the survivor has not led yet. Builds before command set 12 rank lineages by it.
	Untried bool `json:"untried,omitempty"`
	// Branch is the ID of the latest drill among the recoveries: its survivor was a copy of a node that still
	// ran. Nodes of different branches are as good as different clusters.
	Branch uint64 `json:"branch,omitempty"`
}

// Same reports whether both name the same recovery.
func (l Lineage) Same(other Lineage) bool { return l.Count == other.Count && l.ID == other.ID }

// maxAncestors is how many earlier recoveries a card lists.
const maxAncestors = 16

// UnknownChange is Card.Changed of a node that cannot tell. It counts as a change after every fork.
var UnknownChange = raftlog.Position{Index: math.MaxUint64}

// recovery returns the node's recovery with this count, or the zero value if the card does not list it.
func (c Card) recovery(count uint64) Lineage {
	for _, l := range append(slices.Clip(c.Ancestors), c.Lineage) {
		if l.Count == count {
			return l
		}
	}
	return Lineage{}
}

// fork returns the last entry that two lineages can share, or zero if their cards do not reach back that far.
func fork(a, b Card) raftlog.Position {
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

// hasChanges reports whether the node has changes for clients that the other lineage lacks. A later term at an
// earlier index has replaced entries that the survivor has kept.
func (c Card) hasChanges(other Card) bool {
	at := fork(c, other)
	return c.Changed.Index > at.Index || c.Changed.Term > at.Term
}

// outranks reports whether the node's side should continue rather than the other one. Exactly one of two lineages
// does, unless one is a drill.
func (c Card) outranks(other Card) bool {
	a, b, changed := c.Lineage, other.Lineage, c.hasChanges(other)
	switch {
	case a.Branch != b.Branch:
		return false
	case changed != other.hasChanges(c):
		return changed
	case a.Chosen != b.Chosen:
		return a.Chosen > b.Chosen
	case c.Serves != other.Serves:
		return c.Serves
	case a.Count != b.Count:
		return a.Count > b.Count == changed // a recovery that nobody has used was needless
	}
	return cmp.Or(cmp.Compare(a.From.Term, b.From.Term), cmp.Compare(a.From.Index, b.From.Index), cmp.Compare(a.ID, b.ID)) > 0
}

// judgeLineage returns the refusal of a peer of another lineage. It is sure if the peer must stop whatever its rank.
func judgeLineage(self Card, k Knowledge, m Meeting) *Refusal {
	peer := m.Peer
	heir, outranked := isHeir(self, k, m), peer.outranks(self)
	// A caller's word counts only if this node will not call it back.
	proven := heir && (m.Found() || m.Dialed == "" && m.Wanted != "" && k.Address == "")
	switch {
	case outranked && proven && peer.Serves:
		return refuse(LeftBehind, false, "%s yields to %s after a recovery", self.NodeID, peer.NodeID)
	case peer.Process == 0: // such an old build stops only if it is told to
		return refuse(OtherLineage, true, "%s was removed from cluster %s by a recovery; %s%s", peer.NodeID, self.ClusterID, rejoin, onlyCopy)
	}
	refusal := refuse(OtherLineage, outranked && !heir && self.isInUse(peer), "%s and %s were parted by a recovery of cluster %s", self.NodeID, peer.NodeID, self.ClusterID)
	refusal.Heir, refusal.Outranked = proven, outranked
	return refusal
}

func (c Card) isInUse(other Card) bool { return c.Serves && c.hasChanges(other) }

// isHeir reports whether a peer of another lineage is more than a recovered copy of a member, which must end nobody.
func isHeir(self Card, k Knowledge, m Meeting) bool {
	survivor, row, at := m.Peer, k.Row, cmp.Or(m.Dialed, m.Peer.Address)
	survivor.Stored = survivor.Lineage.From.Index
	switch {
	case k.Address == "": // it is no member
		return k.Alone && !row.Listed || row.Removed && !row.Barred && row.Disk == survivor.DiskID && row.Address == at
	case k.Address == at:
		return true
	case self.isInUse(survivor) && survivor.Lineage.Chosen <= self.Lineage.Chosen: // it may be a drill
		return false
	}
	return row.Disk == survivor.DiskID && !survivor.lacks(k.Mark) // it has all that the member had
}

// yield returns the verdict of a node against itself in favor of another lineage.
func yield(self, to Card) *Refusal {
	verdict := refuse(OtherLineage, true, "a recovery has split cluster %s; %s stops, and the cluster goes on without it on %s. ", self.ClusterID, self.NodeID, to.NodeID)
	if verdict.Winner, verdict.Changed = &to.Lineage, self.hasChanges(to); !verdict.Changed {
		verdict.Text += "It has no change since the split, so " + rejoin +
			". But if the other side was rolled back, it may have the only copy of earlier ones, which kgs cluster recover --yes --copy keeps"
		return verdict
	}
	first := ""
	if self.outranks(to) { // that side does not take this node for a member
		first = "stop all nodes of that side, and "
	}
	verdict.Text += fmt.Sprintf("Its side has the only copy of the changes after log index %d; the last one here is at term %d, index %d. "+
		"To keep these and give up those of %s, %srun kgs cluster recover --data-dir DIR --yes --force on the node that prints the newest one. "+
		"To keep both as separate clusters, or if this is a drill, add --copy. To give these changes up, %s",
		fork(self, to).Index, self.Changed.Term, self.Changed.Index, to.NodeID, first, rejoin)
	return verdict
}
