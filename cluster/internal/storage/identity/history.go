package identity

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// This file has what a node records about itself. Unless a method says otherwise, a change is on
// the disk before any hello shows it.

// Name returns the name of the directory.
func (f *File) Name() Name {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.history.Name
}

// Hello returns the part of the node's hello that the file knows.
func (f *File) Hello() Hello {
	f.mu.Lock()
	defer f.mu.Unlock()
	return Hello{
		ClusterID:    f.history.Cluster,
		NodeID:       f.history.Node,
		DiskID:       f.history.Disk,
		Lineage:      f.history.Lineage,
		Ancestors:    f.history.Ancestors,
		Lost:         f.history.Lost,
		Incarnations: f.history.Incarnations,
	}
}

// Adopt records the cluster that the node belongs to. It refuses to change that later.
func (f *File) Adopt(cluster string) error {
	if f.Name().Cluster == cluster {
		return nil
	}
	return f.update(func(h *history) error { return h.adopt(cluster) })
}

func (h *history) adopt(cluster string) error {
	if h.Cluster != "" && h.Cluster != cluster {
		return fmt.Errorf("%w: this data directory belongs to cluster %s, not to %s", ErrOtherCluster, h.Cluster, cluster)
	}
	h.Name = Name{Node: h.Node, Disk: h.Disk, Cluster: cluster}
	return nil
}

// Follow records the cluster and the lineage of the leader from which this node is about to get
// its first entries.
func (f *File) Follow(leader Hello) error {
	lineage := leader.Lineage
	lineage.NeverLed = false

	own := f.Hello()
	if own.ClusterID == leader.ClusterID && own.Lineage == lineage && f.Followed() {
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

// Followed reports whether the log was copied from another node. It may then list an earlier
// member with this node's id.
func (f *File) Followed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.history.Followed
}

// ErrExpected is the error of Bootstrap in a directory that knows members of an existing cluster.
var ErrExpected = errors.New("a cluster expects this node")

// Bootstrap chooses the id of a new cluster, unless an earlier call has.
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

// RecordExpected records that a member of a cluster has dialed this empty node as one of its own.
// From now on, the node bootstraps no cluster, and joins no other one.
func (f *File) RecordExpected(by Hello) error {
	if f.Name().Cluster == by.ClusterID && f.Addresses()[by.NodeID] == by.Address {
		return nil
	}
	return f.update(func(h *history) error {
		h.putPeer(by.NodeID, peer{Addr: by.Address})
		return h.adopt(by.ClusterID)
	})
}

// BeginIncarnation adds an incarnation, which makes all earlier copies of the directory stale.
func (f *File) BeginIncarnation() error {
	random := rand.Uint32()
	return f.update(func(h *history) error {
		h.Incarnations = nextIncarnations(h.Incarnations, random)
		return nil
	})
}

// Fence records why this node must stop for good, and the peer whose handshake proved it. Only the first
// reason is kept. The fence takes effect immediately, and reaches the disk with the next Sync.
func (f *File) Fence(why *Refusal, by Hello) {
	f.updateInMemory(func(h *history) bool {
		if h.Fenced != nil {
			return false
		}

		h.Fenced = &Refusal{
			Reason:          why.Reason,
			Text:            why.Text,
			By:              by.Address,
			ByNode:          by.NodeID,
			Winner:          why.Winner,
			WinnerAncestors: why.WinnerAncestors,
			Cluster:         why.Cluster,
		}

		// The node can rejoin through this peer, and may know no other.
		if by.NodeID != h.Node && by.Address != "" {
			h.putPeer(by.NodeID, peer{Addr: by.Address})
		}
		return true
	})
}

// FenceReason returns why this node is fenced, or nil if it is not.
func (f *File) FenceReason() *Refusal {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.history.Fenced
}

// RecordAnswer records the winner's answer to this node's report of its keys. The node must be fenced.
func (f *File) RecordAnswer(answer Answer) error {
	return f.update(func(h *history) error {
		why := *h.Fenced
		why.Settled = true
		why.Answer = answer
		h.Fenced = &why
		return nil
	})
}
