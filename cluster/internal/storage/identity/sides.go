package identity

import (
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// A recovery forks the log. If the nodes that it has left behind run again, the cluster has two
// sides. A chosen side wins. Otherwise the one that has written more since the fork wins, and
// in a tie the earlier one.
//
// Each node decides alone, from two cards, while both sides go on writing. One side still keeps
// its majority, because a node compares all that it has stored with only what the peer has
// applied. Suppose that both sides had lost their majorities. Each side's last committed change
// is stored on a majority, and so on a node that has yielded to a committed change of the other
// side. Then each side would have written more than the other.

// IsOtherSide reports whether a recovery has parted two nodes of one cluster.
func (c Hello) IsOtherSide(peer Hello) bool {
	return c.HasLog() && peer.HasLog() && !c.isOtherCluster(peer) && !c.Lineage.Same(peer.Lineage)
}

func (c Hello) isOtherCluster(peer Hello) bool {
	if c.ClusterID != "" && peer.ClusterID != "" && c.ClusterID != peer.ClusterID {
		return true
	}
	return c.HasLog() && peer.HasLog() && c.Lineage.Drill != peer.Lineage.Drill
}

// written returns how many log entries lie between a fork and a side's last change, or 0 if it
// has no change of its own. A later term at an earlier index has replaced entries that the
// survivor has kept.
func written(fork, change raftlog.Position) uint64 {
	switch {
	case change.Index > fork.Index:
		return change.Index - fork.Index
	case change.Term > fork.Term:
		return 1
	}
	return 0
}

// losesTo reports whether the peer's side wins if its last change is the given one.
func (c Hello) losesTo(peer Hello, change raftlog.Position) bool {
	if c.Lineage.Chosen != peer.Lineage.Chosen {
		return c.Lineage.Chosen < peer.Lineage.Chosen
	}

	at := fork(c, peer)
	ours := written(at, c.Changed)
	theirs := written(at, change)
	isLater := c.Lineage.after(peer.Lineage)

	switch {
	case isLater && peer.OldRule: // it stops for any recovery that is in use
		return ours == 0
	case ours == theirs:
		return isLater
	}
	return ours < theirs
}

// yieldsTo reports whether the node must stop for a member that is on another side. An earlier
// side must have a leader: single lost nodes with newer entries than the survivor's are what
// every recovery expects. So must an old build, which would otherwise stop for this node at the
// same time.
func (c Hello) yieldsTo(peer Hello) bool {
	needsNoLeader := peer.Lineage.after(c.Lineage) && !peer.OldRule
	return c.losesTo(peer, peer.Applied) && (peer.Serves || needsNoLeader)
}

// judgeLineage returns the refusal of a peer on another side.
func judgeLineage(self Hello, k View, m Handshake) *Refusal {
	peer := m.Peer
	isMember := isInPlace(k, m)

	switch {
	case isMember && self.yieldsTo(peer):
		return refuse(MustYield, false, "%s yields to %s after a recovery", self.NodeID, peer.NodeID)
	case peer.Process == 0: // such an old build stops only if it is told to
		return refuse(OtherLineage, true, "%s was removed from cluster %s by a recovery; %s%s",
			peer.NodeID, self.ClusterID, rejoin, onlyCopy)
	}

	refusal := refuse(OtherLineage, false, "%s and %s were parted by a recovery of cluster %s",
		self.NodeID, peer.NodeID, self.ClusterID)
	refusal.MayYield = isMember && self.losesTo(peer, peer.Changed)
	return refusal
}

// isInPlace reports whether this node has dialed the peer as a present or lost member, and has
// found it at that member's address, or elsewhere with all that the member had.
func isInPlace(k View, m Handshake) bool {
	if !m.ReachedTarget() || k.Address == "" {
		return false
	}

	survivor := m.Peer
	survivor.Stored = survivor.Lineage.From.Index
	return k.Address == m.Dialed || k.Record.Disk == survivor.DiskID && !survivor.lacks(k.Progress)
}

// yield returns the verdict of a node against itself in favor of another side.
func yield(self, to Hello) *Refusal {
	at := fork(self, to)
	isChosen := to.Lineage.Chosen > self.Lineage.Chosen

	winner := fmt.Sprintf("The side of %s goes on", to.NodeID)
	if isChosen {
		winner += " by an admin's floor or choice"
	}

	verdict := refuse(OtherLineage, true, "a recovery has split the cluster, and %s stops. %s, and has %s. %[1]s has %[4]s",
		self.NodeID, winner, describeChanges(at, to.Changed), describeChanges(at, self.Changed))
	verdict.Winner = &to.Lineage
	verdict.Fork = at.Index
	verdict.Changed = written(at, self.Changed) > 0

	switch {
	case verdict.Changed:
		verdict.Text += ", of which its side has the only copy. To set them aside, " + rejoin
	case isChosen: // if that side has served after a rollback, the logs part earlier than the cards show
		verdict.Text += ", but may have the only copy of earlier ones if that side was rolled back. To set its data aside, " + rejoin
	default:
		verdict.Text += ", so " + rejoin
	}
	return verdict
}

// describeChanges says what a side holds that the other one lacks.
func describeChanges(fork, change raftlog.Position) string {
	switch entries := written(fork, change); {
	case entries == 0:
		return "no change since the split"
	case change == UnknownChange, entries == 1:
		return "changes since the split"
	default:
		return fmt.Sprintf("changes in %d log entries since the split", entries)
	}
}

// judgeLoser decides whether a node that has lost a split brain may have its keys burned. Its disk
// does not matter: this side may have removed or replaced it, or never have known it.
func judgeLoser(self Hello, k View, m Handshake) *Refusal {
	peer := m.Peer
	sharesPast := self.HasLog() && peer.ClusterID == self.ClusterID && peer.Lineage.Drill == self.Lineage.Drill

	switch {
	case m.Raft || !sharesPast || peer.Lineage.Same(self.Lineage):
		return refuse(Unspecified, false, "%s is not on a side to which %s can have yielded", self.NodeID, peer.NodeID)
	case k.Record.Barred:
		return Bar(peer.NodeID)
	}
	return nil
}
