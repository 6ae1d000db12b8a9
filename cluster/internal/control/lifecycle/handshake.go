package lifecycle

import (
	"maps"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// Hello returns what this node says about itself.
func (l *Loop) Hello() identity.Hello { return l.card(l.Node.Facts()) }

func (l *Loop) card(f Facts) identity.Hello {
	c, at := l.File.Hello(), l.Roster.MemberAt(l.File.Name())
	if l.File.FenceReason() != nil { // nobody may yield to it
		return identity.Hello{
			ClusterID: c.ClusterID,
			NodeID:    c.NodeID,
			DiskID:    c.DiskID,
			Process:   l.process,
			Damaged:   true,
		}
	}

	c.MemberAt, c.MemberTerm = at.Index, at.Term
	c.Changed, c.Applied = l.Roster.Changed()
	c.Process = l.process
	c.Stored = f.Stored
	c.Committed = f.Committed
	c.Serves = f.HasLeader && f.Current
	c.Lineage.Untried = c.Lineage.Count > 0 && c.Lineage.Chosen == 0 && !isInUse(c)
	c.Address, c.Moved = l.Address, l.addresses.detoursFor(f.Members)
	return c
}

// isInUse reports whether a recovered node serves and has changes. Builds before command set 12
// that have a leader stop for every recovery that is not Untried, so only such a one, or a
// chosen one, may say that it is not.
func isInUse(c identity.Hello) bool { return c.Serves && c.Applied.Index > c.Lineage.From.Index }

// CheckPeer returns why this node refuses the peer of a meeting, or nil.
func (l *Loop) CheckPeer(m identity.Handshake) *identity.Refusal {
	f := l.Node.Facts()
	self := l.card(f) // a verdict can arrive at any time, so only this card says whether there is one

	row, err := l.Roster.Record(m.Peer.NodeID)
	if self.Damaged {
		err = errEnded // what it knows may be of a past that never was
	}
	if err != nil {
		return &identity.Refusal{Reason: identity.Unspecified, Text: err.Error()}
	}

	return identity.CheckPeer(self, identity.View{
		Record:   row,
		Progress: l.File.Progress(m.Peer),
		Address:  l.knownAddresses(f)[m.Peer.NodeID],
		Current:  f.Current,
		Leads:    f.Leads,
		Upgraded: f.Upgraded,
	}, m)
}

// knownAddresses returns the addresses of the members, and of the nodes that a recovery has
// left behind.
func (l *Loop) knownAddresses(f Facts) map[string]string {
	known := map[string]string{}
	maps.Copy(known, l.File.Lost())
	maps.Copy(known, f.Members)
	return known
}

// AfterHandshake draws the conclusions from a handshake, however it has ended. If raft is to use the
// connection, AfterHandshake waits until the node is admitted. An error closes the connection.
func (l *Loop) AfterHandshake(m identity.Handshake) error {
	f := l.Node.Facts()
	self := l.card(f)
	if verdict := l.concede(self, f, m); verdict != nil {
		l.File.Fence(verdict, m.Peer)
		l.Nudge()
		return nil // one side has refused already
	}

	if self.Damaged || m.Peer.Damaged {
		return nil
	}

	l.noteOtherSide(self, f, m)
	if l.isExpected(self, m) {
		defer l.Nudge()
		return l.File.RecordExpected(m.Peer)
	}
	if self.HasLog() && m.Peer.ClusterID == self.ClusterID && m.Peer.Process != l.process {
		l.learn(self, f, m)
	}
	if !m.Raft || !m.Accepted() {
		return nil
	}

	if !self.HasLog() && m.Peer.ClusterID != "" {
		defer l.Nudge()
		if err := l.File.Follow(m.Peer); err != nil {
			return err
		}
	}

	if m.ReachedTarget() {
		l.followers.Store(m.Wanted, func(index uint64) { l.File.RecordAck(&m.Peer, index) })
	}
	return l.awaitAdmission(nil)
}

// concede returns the verdict against this node that a meeting proves, or nil.
func (l *Loop) concede(self identity.Hello, f Facts, m identity.Handshake) *identity.Refusal {
	if l.hasFoundedAgain(self, f, m) {
		return identity.SecondBootstrap(self, m.Peer)
	}
	return identity.CheckSelf(self, f.Members, m)
}

// learn notes what a node of this cluster has shown. What a caller says is only a reason to
// greet it.
func (l *Loop) learn(self identity.Hello, f Facts, m identity.Handshake) {
	peer, known := m.Peer, l.knownAddresses(f)
	switch {
	case peer.NodeID == l.id:
	case peer.Process == 0: // an older build shows too little
	case m.OwnRefusal != nil && m.OwnRefusal.Reason == identity.OtherCluster: // a drill of an older build has this cluster's id
	case m.ReachedTarget() && m.Accepted() && f.Members[peer.NodeID] != "":
		l.addresses.hear(peer, known)
		if l.File.RecordPeer(peer, m.Dialed) {
			_ = l.File.Sync() // the loop repeats it, and reports an error
		}
	case known[peer.NodeID] != "":
		moved, called := l.addresses.hear(peer, known), m.Dialed == ""
		if called && m.Accepted() && f.Members[peer.NodeID] != "" && !l.File.KnowsIncarnation(peer) {
			l.greetNow()
		}
		if moved || called && self.IsOtherSide(peer) {
			l.ProbeOften()
		}
	}
}

// Follower returns the function that records which committed index a member has acknowledged.
// Get it before the request, because the member may be replaced in the meantime.
func (l *Loop) Follower(id string) (holds func(index uint64)) {
	if holds, ok := l.followers.Load(id); ok {
		return holds.(func(uint64))
	}
	return func(uint64) {}
}
