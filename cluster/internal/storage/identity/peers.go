package identity

import (
	"maps"
	"slices"
	"time"
)

// This file has what a node records about other members. A change counts immediately, and reaches
// the disk with the next Sync.

// peer is what a node remembers of another member.
type peer struct {
	Addr string `json:"address"`
	Disk string `json:"disk,omitempty"`
	Progress

	// Which process of the member has last advanced the progress, and when.
	advancedBy uint64
	advancedAt time.Time
}

// advance adds the progress that a process has shown, and reports whether any of it is new.
func (p *peer) advance(process uint64, shown Progress) bool {
	merged := p.merge(shown)
	if merged == p.Progress {
		return false
	}

	p.Progress = merged
	p.advancedBy = process
	p.advancedAt = time.Now()
	return true
}

func (h *history) putPeer(id string, p peer) {
	if h.Peers == nil {
		h.Peers = map[string]peer{}
	}
	h.Peers[id] = p
}

// RecordPeer records a member that this node has dialed at addr and has accepted. It reports
// whether the member has a new incarnation.
func (f *File) RecordPeer(member Hello, addr string) (isNewIncarnation bool) {
	f.updateInMemory(func(h *history) bool {
		old := h.Peers[member.NodeID]
		p := old
		if p.Disk != member.DiskID {
			p = peer{Disk: member.DiskID}
		}

		isNewIncarnation = member.Incarnation() > p.Incarnation
		p.Addr = addr
		p.advance(member.Process, member.Progress())

		h.putPeer(member.NodeID, p)
		return p != old
	})
	return isNewIncarnation
}

// RecordAck records that a member has acknowledged a committed index. It does nothing unless RecordPeer has
// seen the member's disk id.
func (f *File) RecordAck(member *Hello, index uint64) {
	f.updateInMemory(func(h *history) bool {
		p := h.Peers[member.NodeID]
		if p.Disk != member.DiskID {
			return false
		}

		advanced := p.advance(member.Process, Progress{Index: index})
		if advanced {
			h.putPeer(member.NodeID, p)
		}
		return advanced
	})
}

// maxHelloAge is the longest time from the making of a hello to its check.
const maxHelloAge = 5 * time.Second

// Progress returns the furthest progress that this node has seen a peer make, such as the peer's highest committed
// log index. The argument is the peer's Hello from the current handshake. If the Hello shows less progress than the
// result, the peer's data directory was rolled back to an older copy.
//
// The result is zero if this node has no record of the peer's data directory. It is also zero if the peer may have
// made the recorded progress after it built the Hello, so that the comparison would prove nothing.
func (f *File) Progress(of Hello) Progress {
	f.mu.Lock()
	defer f.mu.Unlock()

	p := f.history.Peers[of.NodeID]

	// If the peer has just made progress and has not restarted since, its Hello may predate that progress. For
	// example, n2 builds its Hello at index 100, and acknowledges index 105 before this node checks the Hello. n2
	// would wrongly seem to have lost five entries. So return zero, which turns off the caller's rollback check.
	//
	// Do that only for maxHelloAge after the progress. A peer can be rolled back even without a restart, if its
	// virtual machine is reset to a snapshot.
	mayBeOutdated := p.advancedBy == of.Process && time.Since(p.advancedAt) < maxHelloAge
	if p.Disk != of.DiskID || mayBeOutdated {
		return Progress{}
	}
	return p.Progress
}

// KnowsIncarnation reports whether the file has the latest incarnation of a hello's sender.
func (f *File) KnowsIncarnation(member Hello) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	p := f.history.Peers[member.NodeID]
	latest := member.Incarnation()
	return latest == 0 || p.Disk == member.DiskID && p.Incarnation >= latest
}

// Addresses returns, by id, where this node has last reached other members.
func (f *File) Addresses() map[string]string {
	f.mu.Lock()
	defer f.mu.Unlock()

	addrs := map[string]string{}
	for id, p := range f.history.Peers {
		addrs[id] = p.Addr
	}
	return addrs
}

// peersWithoutProgress returns the peers with only their addresses.
func (h *history) peersWithoutProgress() map[string]peer {
	peers := map[string]peer{}
	for id, p := range h.Peers {
		peers[id] = peer{Addr: p.Addr}
	}
	return peers
}

// Lost returns the addresses of the members that a recovery has left behind, by id. A directory that was
// recovered with --copy has none. The caller must not change the map.
func (f *File) Lost() map[string]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.history.Lost
}

// lostFor is how long after a recovery its side probes the lost nodes, to notice a split brain.
// After that, the sides meet only if a lost node connects.
const lostFor = 30 * 24 * time.Hour

// Retain forgets all peers but the members. It forgets a lost node once a member has its address,
// or after lostFor.
func (f *File) Retain(members map[string]string) {
	memberAddrs := slices.Collect(maps.Values(members))

	f.updateInMemory(func(h *history) bool {
		before := len(h.Peers) + len(h.Lost)
		maps.DeleteFunc(h.Peers, func(id string, _ peer) bool { return members[id] == "" })

		// Callers of Lost may be reading the old map.
		h.Lost = maps.Clone(h.Lost)
		maps.DeleteFunc(h.Lost, func(_, addr string) bool {
			return time.Since(h.LostAt) > lostFor || slices.Contains(memberAddrs, addr)
		})

		return len(h.Peers)+len(h.Lost) < before
	})
}
