package identity

import (
	"cmp"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Meeting is a handshake as one of its two nodes sees it.
type Meeting struct {
	Peer   Card
	Raft   bool   // raft will use the connection
	Dialed string // the address that this node has dialed; "" if it was called
	Wanted string // the id that the dialer meant; "" for any

	Ours, Theirs *Refusal // by this node and by the peer; nil if it has none
}

// Agreed reports whether neither node has refused the other.
func (m Meeting) Agreed() bool { return m.Ours == nil && m.Theirs == nil }

// Found reports whether this node has dialed the very node that it met. Only such a meeting is
// evidence.
func (m Meeting) Found() bool { return m.Dialed != "" && m.Wanted == m.Peer.NodeID }

// Row is what a node's log says about an id.
type Row struct {
	Listed  bool // there is a row
	Disk    string
	Address string
	Removed bool
	Barred  bool
	At      raftlog.Position // the row is valid at this position
	Applied bool             // it is committed
}

// Knowledge is what a node knows about the id of a peer, and about itself.
type Knowledge struct {
	Row     Row
	Mark    Mark   // of the peer's disk
	Address string // of the id in the configuration, or in that before a recovery

	Current  bool // this node has caught up, and has just heard from the leader or leads
	Leads    bool
	Upgraded bool // every member shows a whole card
}

// rejoin is the repair of a data directory that cannot be a member again.
const rejoin = "run kgs cluster rejoin --data-dir DIR, and start it again"

// onlyCopy follows that advice if the node may have served apart from its cluster.
const onlyCopy = "; if it has accepted changes apart from the cluster, it may have their only copy, so keep its old data"

// Judge returns why a node refuses the peer of a meeting, or nil if it accepts it.
func Judge(self Card, k Knowledge, m Meeting) *Refusal {
	peer, answers := m.Peer, self
	if m.Dialed != "" {
		answers = peer
	}

	switch {
	case self.ClusterID == peer.ClusterID && self.isOtherCluster(peer):
		return refuse(OtherCluster, true, "a recovery drill has made separate clusters of %s and %s", self.NodeID, peer.NodeID)
	case self.isOtherCluster(peer):
		return refuse(OtherCluster, true, "%s belongs to cluster %s, but %s to %s; give each node its own data directory, and the addresses of its own cluster",
			peer.NodeID, peer.ClusterID, self.NodeID, self.ClusterID)
	case m.Wanted != "" && m.Wanted != answers.NodeID:
		return refuse(WrongNode, false, "%s answers at the address of %s", answers.NodeID, m.Wanted)
	case peer.NodeID == self.NodeID && peer.Process == self.Process:
		return refuse(Itself, false, "%s has dialed itself", self.NodeID)
	case peer.NodeID == self.NodeID && peer.DiskID != self.DiskID:
		return refuse(Namesake, false, "two nodes have the id %s", self.NodeID)
	case peer.NodeID == self.NodeID:
		return refuse(Twin, false, "two processes run on copies of the data directory of %s", self.NodeID)
	case peer.Yielded:
		return judgeLoser(self, k, m)
	case self.IsOtherSide(peer):
		return judgeLineage(self, k, m)
	}

	if refusal := judgeDisk(self, k, m); refusal != nil {
		return refusal
	}

	// An older build shows no incarnations. It may be a member until all are upgraded.
	if !peer.Damaged && (peer.Process != 0 || k.Upgraded) && peer.lacks(k.Mark) {
		return oldCopy(peer.NodeID, k.Mark)
	}
	return nil
}

// oldCopy returns the refusal of a node that lacks what is in the mark. One witness is enough
// to prove that, even against a majority that was rolled back together and has served since.
func oldCopy(id string, mark Mark) *Refusal {
	refusal := refuse(OldCopy, true, "%s has an old copy of its data directory, which lacks its later votes and log entries. "+
		"If a majority was rolled back, it may have the only copy of changes since then, which kgs cluster recover --floor auto keeps. "+
		"Otherwise %s", id, rejoin)
	refusal.Mark = mark
	return refusal
}

// judgeDisk compares the peer's disk with the row of its id.
func judgeDisk(self Card, k Knowledge, m Meeting) *Refusal {
	peer, row := m.Peer, k.Row
	// A later term at an earlier index is a fork, unless this node's entries are not committed.
	knowsMore := row.At.Before(raftlog.Position{Index: peer.MemberAt, Term: peer.MemberTerm}) &&
		(peer.MemberAt > row.At.Index || !row.Applied)
	switch {
	case !row.Listed, row.Disk == peer.DiskID && !row.Removed:
		return nil
	case !row.Removed && peer.MemberAt > 0 && !knowsMore:
		return Superseded(peer.NodeID, self.ClusterID, row.Applied)
	case row.Disk == peer.DiskID, peer.MemberAt > 0 && !knowsMore:
		replace := ""
		if row.Barred {
			replace = "run kgs cluster replace " + peer.NodeID + "; then "
		}
		return refuse(Removed, row.Applied, "%s was removed from cluster %s; to bring it back, %s%s", peer.NodeID, self.ClusterID, replace, rejoin)
	case row.Barred && (k.Leads || !knowsMore): // a stolen node may claim anything
		return Bar(peer.NodeID)
	case knowsMore && !k.Current: // otherwise the leader will soon tell
		return nil
	case !row.Removed:
		return refuse(Occupied, k.Current && !knowsMore, "%s is a member of cluster %s with another data directory; start it with that one, or if that is lost, run kgs cluster replace %s",
			peer.NodeID, self.ClusterID, peer.NodeID)
	case m.Raft:
		return refuse(NotJoined, false, "%s has not joined again since its removal", peer.NodeID)
	}

	return nil
}

// Concede returns the verdict against this node that a meeting proves, or nil. Only a recovery
// lifts a verdict. members has the addresses in the node's log, by id.
func Concede(self Card, members map[string]string, m Meeting) *Refusal {
	ours, theirs := cmp.Or(m.Ours, &Refusal{}), cmp.Or(m.Theirs, &Refusal{})

	// This node's own judgement can turn against it.
	if ours.Reason == Twin && m.Found() && !m.Peer.Damaged && len(members) != 1 {
		return refuse(Twin, true, "this data directory is a clone: %s runs at its address %s; delete the clone, or make a cluster of its own from it with kgs cluster recover --yes --copy",
			self.NodeID, m.Dialed)
	}
	// The cards are compared again, because this node may have written more during the handshake.
	if ours.Reason == LeftBehind && self.yieldsTo(m.Peer) {
		return yield(self, m.Peer)
	}

	if !isWitness(members, m, ours.Reason) {
		return nil
	}

	switch {
	case theirs.Reason == Removed && theirs.Sure:
		return theirs
	case theirs.Reason == Occupied && isCalledWhileAlone(self, members, m):
		// An only member that really knew more would know the caller, and refuse it as removed.
		return Superseded(self.NodeID, self.ClusterID, true)
	case theirs.Reason == OldCopy && self.lacks(theirs.Mark):
		// The mark is checked again, because the card that the peer has judged may be out of date.
		return oldCopy(self.NodeID, theirs.Mark)
	}
	return nil
}

// isWitness reports whether the peer's refusal can prove anything. ours is the reason for which
// this node refuses the peer, if it does.
func isWitness(members map[string]string, m Meeting, ours Reason) bool {
	// What a damaged peer knows may be of a past that never was.
	if m.Peer.Damaged {
		return false
	}
	// A peer that is out of the cluster has no say.
	if ours == Removed || ours == Barred || ours == OldCopy {
		return false
	}

	// A caller from another address may be a clone. If the member has moved, this node will find
	// it and hear the same.
	listed := members[m.Peer.NodeID]
	mayBeClone := m.Dialed == "" && listed != "" && listed != m.Peer.Address
	return !mayBeClone
}

// isCalledWhileAlone reports whether this node is the only member in its log, and accepts a
// caller. A caller does not count if its build is so old that its card names no process.
func isCalledWhileAlone(self Card, members map[string]string, m Meeting) bool {
	acceptsCaller := m.Ours == nil && m.Dialed == "" && m.Peer.Process != 0
	isOnlyMember := len(members) == 1 && members[self.NodeID] != "" && self.MemberAt > 0
	return acceptsCaller && isOnlyMember
}
