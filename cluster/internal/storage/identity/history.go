package identity

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// What a node records about itself is on the disk before it shows on its card. What it records
// about others counts at once, and reaches the disk with the next Sync.

// peer is what a node remembers of another member.
type peer struct {
	Addr string `json:"address"`
	Disk string `json:"disk,omitempty"`
	Progress

	process uint64 // that has last raised the mark
	raised  time.Time
}

// Name returns the name of the directory.
func (f *File) Name() Name {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now.Name
}

// Hello returns the part of the node's card that the file knows.
func (f *File) Hello() Hello {
	f.mu.Lock()
	defer f.mu.Unlock()
	return Hello{
		ClusterID:    f.now.Cluster,
		NodeID:       f.now.Node,
		DiskID:       f.now.Disk,
		Lineage:      f.now.Lineage,
		Ancestors:    f.now.Ancestors,
		Lost:         f.now.Lost,
		Incarnations: f.now.Incarnations,
	}
}

func (h *history) adopt(cluster string) error {
	if h.Cluster != "" && h.Cluster != cluster {
		return fmt.Errorf("%w: this data directory belongs to cluster %s, not to %s", ErrOtherCluster, h.Cluster, cluster)
	}
	h.Name = Name{Node: h.Node, Disk: h.Disk, Cluster: cluster}
	return nil
}

// Adopt records the cluster that the node belongs to.
func (f *File) Adopt(cluster string) error {
	if f.Name().Cluster == cluster {
		return nil
	}
	return f.update(func(h *history) error { return h.adopt(cluster) })
}

// Follow records cluster and lineage of the node from which this one is about to get its first
// entries.
func (f *File) Follow(leader Hello) error {
	lineage := leader.Lineage
	lineage.Untried = false
	if own := f.Hello(); own.ClusterID == leader.ClusterID && own.Lineage == lineage && f.Followed() {
		return nil
	}

	return f.update(func(h *history) error {
		h.Lineage = lineage
		h.Ancestors = leader.Ancestors
		h.Followed = true
		h.Lost = leader.Lost
		if len(h.Lost) > 0 {
			h.LostAt = time.Now()
		}
		return h.adopt(leader.ClusterID)
	})
}

// Followed reports whether the log was copied from another node, so that it may list an earlier
// member with this id.
func (f *File) Followed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now.Followed
}

// ErrExpected is the error of Bootstrap in a directory that knows members of an existing cluster.
var ErrExpected = errors.New("a cluster expects this node")

// Bootstrap draws the id of a new cluster, unless an earlier call has.
func (f *File) Bootstrap() error {
	cluster := RandomID()
	return f.update(func(h *history) error {
		if len(h.Peers) > 0 {
			return ErrExpected
		}
		if h.Cluster != "" {
			return nil
		}
		return h.adopt(cluster)
	})
}

// RecordExpected records that a member of a cluster has called this empty node as one of its own.
// From now on, the node forms no cluster, and joins no other one.
func (f *File) RecordExpected(by Hello) error {
	if f.Name().Cluster == by.ClusterID && f.Addresses()[by.NodeID] == by.Address {
		return nil
	}
	return f.update(func(h *history) error {
		h.put(by.NodeID, peer{Addr: by.Address})
		return h.adopt(by.ClusterID)
	})
}

// BeginIncarnation begins a new incarnation.
func (f *File) BeginIncarnation() error {
	random := rand.Uint32()
	return f.update(func(h *history) error {
		h.Incarnations = nextIncarnations(h.Incarnations, random)
		return nil
	})
}

// note makes a change in memory. change reports whether there was something to change.
func (f *File) note(change func(*history) bool) (changed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	changed = change(&f.now)
	f.dirty = f.dirty || changed
	return changed
}

// Fence records a verdict against this node, and the member that has told it. The first
// verdict stays.
func (f *File) Fence(verdict *Refusal, by Hello) {
	f.note(func(h *history) bool {
		if h.Verdict != nil {
			return false
		}

		h.Verdict = &Refusal{
			Reason:  verdict.Reason,
			Text:    verdict.Text,
			By:      by.Address,
			Winner:  verdict.Winner,
			Changed: verdict.Changed,
			Fork:    verdict.Fork,
			Cluster: verdict.Cluster,
		}
		if by.NodeID != h.Node && by.Address != "" {
			h.put(by.NodeID, peer{Addr: by.Address}) // it can take this node back
		}

		return true
	})
}

// RecordBurn records that the winner of a split brain has burned the keys of this node, which must
// have a verdict.
func (f *File) RecordBurn() error {
	return f.update(func(h *history) error {
		verdict := *h.Verdict
		verdict.Burned = true
		h.Verdict = &verdict
		return nil
	})
}

// FenceReason returns the verdict against this node, or nil.
func (f *File) FenceReason() *Refusal {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now.Verdict
}

func (h *history) put(id string, p peer) {
	if h.Peers == nil {
		h.Peers = map[string]peer{}
	}
	h.Peers[id] = p
}

// RecordPeer records a member that this node has found at addr and has accepted. It reports
// whether the member has a new incarnation.
func (f *File) RecordPeer(member Hello, addr string) (news bool) {
	f.note(func(h *history) bool {
		old := h.Peers[member.NodeID]
		p := old
		if p.Disk != member.DiskID {
			p = peer{Disk: member.DiskID}
		}
		p.Addr, news = addr, member.Incarnation() > p.Incarnation
		p.raise(member.Process, member.Progress())
		h.put(member.NodeID, p)
		return p != old
	})
	return news
}

// RecordAck records that a member of which RecordPeer was told has acknowledged a committed index.
func (f *File) RecordAck(member *Hello, index uint64) {
	f.note(func(h *history) bool {
		p := h.Peers[member.NodeID]
		if p.Disk != member.DiskID || !p.raise(member.Process, Progress{Index: index}) {
			return false
		}
		h.put(member.NodeID, p)
		return true
	})
}

// raise adds to the mark what a process has shown, and reports whether that is news.
func (p *peer) raise(process uint64, shown Progress) bool {
	mark := p.Progress.join(shown)
	if mark == p.Progress {
		return false
	}
	p.Progress, p.process, p.raised = mark, process, time.Now()
	return true
}

// cardAge is the longest time between the making of a card and its judgment.
const cardAge = 5 * time.Second

// Progress returns what the node with this card must have. It is nothing if this very process has
// just raised the mark, possibly after it made the card. Later the mark counts again: a virtual
// machine can be rolled back with its processes.
func (f *File) Progress(of Hello) Progress {
	f.mu.Lock()
	defer f.mu.Unlock()
	p := f.now.Peers[of.NodeID]
	if p.Disk != of.DiskID || p.process == of.Process && time.Since(p.raised) < cardAge {
		return Progress{}
	}
	return p.Progress
}

// KnowsIncarnation reports whether the file has the latest incarnation of the node with this card.
func (f *File) KnowsIncarnation(member Hello) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	p := f.now.Peers[member.NodeID]
	return member.Incarnation() == 0 || p.Disk == member.DiskID && p.Incarnation >= member.Incarnation()
}

// lostFor is how long after a recovery the survivor looks for the lost nodes.
const lostFor = 30 * 24 * time.Hour

// Retain forgets all nodes but the members. It forgets a lost one once a member has its
// address, or after lostFor.
func (f *File) Retain(members map[string]string) {
	f.note(func(h *history) bool {
		before := len(h.Peers) + len(h.Lost)
		maps.DeleteFunc(h.Peers, func(id string, _ peer) bool { return members[id] == "" })
		h.Lost = maps.Clone(h.Lost) // others may be reading it
		maps.DeleteFunc(h.Lost, func(_, addr string) bool {
			return time.Since(h.LostAt) > lostFor || slices.Contains(slices.Collect(maps.Values(members)), addr)
		})
		return len(h.Peers)+len(h.Lost) < before
	})
}

// addresses returns the peers without their marks.
func (h *history) addresses() map[string]peer {
	peers := map[string]peer{}
	for id, p := range h.Peers {
		peers[id] = peer{Addr: p.Addr}
	}
	return peers
}

// Addresses returns, by id, where this node has last met other members.
func (f *File) Addresses() map[string]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	addrs := map[string]string{}
	for id, p := range f.now.Peers {
		addrs[id] = p.Addr
	}
	return addrs
}
