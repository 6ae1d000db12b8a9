package identity

import (
	"cmp"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Handshake is a handshake as one of its two nodes sees it.
type Handshake struct {
	Peer   Hello
	Raft   bool   // raft will use the connection
	Dialed string // the address that this node has dialed; "" if it was called
	Wanted string // the id that the dialer meant; "" for any

	OwnRefusal, PeerRefusal *Refusal // by this node and by the peer; nil if it has none
}

// Accepted reports whether neither node has refused the other.
func (m Handshake) Accepted() bool { return m.OwnRefusal == nil && m.PeerRefusal == nil }

// ReachedTarget reports whether this node has dialed the very node that it met. Only such a meeting is
// evidence.
func (m Handshake) ReachedTarget() bool { return m.Dialed != "" && m.Wanted == m.Peer.NodeID }

// Record is what a node's log says about an id.
type Record struct {
	Listed  bool // there is a row
	Disk    string
	Address string
	Removed bool
	Barred  bool
	At      raftlog.Position // the row is valid at this position
	Applied bool             // it is committed
}

// View is what a node knows about the id of a peer, and about itself.
type View struct {
	Record   Record
	Progress Progress // of the peer's disk
	Address  string   // of the id in the configuration, or in that before a recovery

	Current  bool // this node has caught up, and has just heard from the leader or leads
	Leads    bool
	Upgraded bool // every member shows a whole card
}

// rejoin is the repair of a data directory that cannot be a member again.
const rejoin = "run kgs cluster rejoin --data-dir DIR, and start it again"

// onlyCopy follows that advice if the node may have served apart from its cluster.
const onlyCopy = "; if it has accepted changes apart from the cluster, it may have their only copy, so keep its old data"

// CheckPeer returns why a node refuses the peer of a meeting, or nil if it accepts it.
func CheckPeer(self Hello, k View, m Handshake) *Refusal {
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
		return refuse(SelfDial, false, "%s has dialed itself", self.NodeID)
	case peer.NodeID == self.NodeID && peer.DiskID != self.DiskID:
		return refuse(DuplicateID, false, "two nodes have the id %s", self.NodeID)
	case peer.NodeID == self.NodeID:
		return refuse(Clone, false, "two processes run on copies of the data directory of %s", self.NodeID)
	case peer.Yielded:
		return judgeLoser(self, k, m)
	case self.IsOtherSide(peer):
		return judgeLineage(self, k, m)
	}

	if refusal := judgeDisk(self, k, m); refusal != nil {
		return refusal
	}

	// An older build shows no incarnations. It may be a member until all are upgraded.
	if !peer.Damaged && (peer.Process != 0 || k.Upgraded) && peer.lacks(k.Progress) {
		return oldCopy(peer.NodeID, k.Progress)
	}
	return nil
}

// oldCopy returns the refusal of a node that lacks what is in the mark. One witness is enough
// to prove that, even against a majority that was rolled back together and has served since.
func oldCopy(id string, mark Progress) *Refusal {
	refusal := refuse(OldCopy, true, "%s has an old copy of its data directory, which lacks its later votes and log entries. "+
		"If a majority was rolled back, it may have the only copy of changes since then, which kgs cluster recover --floor auto keeps. "+
		"Otherwise %s", id, rejoin)
	refusal.Progress = mark
	return refusal
}

// judgeDisk compares the peer's disk with the row of its id.
func judgeDisk(self Hello, k View, m Handshake) *Refusal {
	peer, row := m.Peer, k.Record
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
		return refuse(IDInUse, k.Current && !knowsMore, "%s is a member of cluster %s with another data directory; start it with that one, or if that is lost, run kgs cluster replace %s",
			peer.NodeID, self.ClusterID, peer.NodeID)
	case m.Raft:
		return refuse(NotJoined, false, "%s has not joined again since its removal", peer.NodeID)
	}

	return nil
}

// CheckSelf returns the verdict against this node that a meeting proves, or nil. Only a recovery
// lifts a verdict. members has the addresses in the node's log, by id.
func CheckSelf(self Hello, members map[string]string, m Handshake) *Refusal {
	ours, theirs := cmp.Or(m.OwnRefusal, &Refusal{}), cmp.Or(m.PeerRefusal, &Refusal{})

	// This node's own judgement can turn against it.
	if ours.Reason == Clone && m.ReachedTarget() && !m.Peer.Damaged && len(members) != 1 {
		return refuse(Clone, true, "this data directory is a clone: %s runs at its address %s; delete the clone, or make a cluster of its own from it with kgs cluster recover --yes --copy",
			self.NodeID, m.Dialed)
	}
	// The cards are compared again, because this node may have written more during the handshake.
	if ours.Reason == MustYield && self.yieldsTo(m.Peer) {
		return yield(self, m.Peer)
	}

	if !isWitness(members, m, ours.Reason) {
		return nil
	}

	switch {
	case theirs.Reason == Removed && theirs.Final:
		return theirs
	case theirs.Reason == IDInUse && isCalledWhileAlone(self, members, m):
		// An only member that really knew more would know the caller, and refuse it as removed.
		return Superseded(self.NodeID, self.ClusterID, true)
	case theirs.Reason == OldCopy && self.lacks(theirs.Progress):
		// The mark is checked again, because the card that the peer has judged may be out of date.
		return oldCopy(self.NodeID, theirs.Progress)
	}
	return nil
}

// isWitness reports whether the peer's refusal can prove anything. ours is the reason for which
// this node refuses the peer, if it does.
func isWitness(members map[string]string, m Handshake, ours Reason) bool {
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
func isCalledWhileAlone(self Hello, members map[string]string, m Handshake) bool {
	acceptsCaller := m.OwnRefusal == nil && m.Dialed == "" && m.Peer.Process != 0
	isOnlyMember := len(members) == 1 && members[self.NodeID] != "" && self.MemberAt > 0
	return acceptsCaller && isOnlyMember
}
