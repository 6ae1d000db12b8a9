package identity

import (
	"slices"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Hello is what a node says about itself in a handshake. Builds before command set 7 send only
// the first five fields.
type Hello struct {
	ClusterID string // "" until the node knows its cluster
	NodeID    string
	DiskID    string
	// MemberAt and MemberTerm are the position of the node's state if that lists this disk,
	// even as removed.
	MemberAt, MemberTerm uint64

	Process      uint64   // random for each process, and never 0
	Incarnations []uint64 // the latest ones of this disk, in ascending order
	Lineage      Lineage
	Ancestors    []Lineage        // the latest recoveries before it, oldest first
	Changed      raftlog.Position // its last entry with a change for a client; see fsm.IsChange
	Applied      raftlog.Position // the last such entry that it has applied, which a majority therefore has
	Stored       uint64           // the end of its log
	Committed    uint64           // up to here, it knows that its log is committed
	Serves       bool             // it has caught up, and leads or has just heard from its leader
	Damaged      bool             // its log counts for nothing: it is ending, or asks to be replaced
	Yielded      bool             // it has lost a split brain, and connects only to send its floors
	OldRule      bool             // a build before command set 13, which chooses between two sides differently

	Address string            // that it advertises
	Moved   map[string]string // by id, where it has found members that are not at their configured address
	Lost    map[string]string // as File.Lost, so that later members look for these nodes too
}

// HasLog reports whether the node has been part of its cluster.
func (c Hello) HasLog() bool { return c.Stored > 0 || c.MemberAt > 0 }

// Incarnation returns the latest incarnation, or 0 if there is none.
func (c Hello) Incarnation() uint64 {
	if len(c.Incarnations) == 0 {
		return 0
	}
	return c.Incarnations[len(c.Incarnations)-1]
}

// maxIncarnations is how many incarnations a card lists.
const maxIncarnations = 32

// nextIncarnations appends an incarnation. Its upper half counts, so that incarnations ascend,
// and its lower half tells apart those of two copies.
func nextIncarnations(past []uint64, random uint32) []uint64 {
	next := (Hello{Incarnations: past}.Incarnation()>>32+1)<<32 | uint64(random)
	return append(slices.Clone(past[max(len(past)+1-maxIncarnations, 0):]), next)
}

// Progress is what a member has been seen to have. It has that for ever, unless it is an old copy.
type Progress struct {
	Incarnation uint64 `json:"incarnation,omitempty"`
	Index       uint64 `json:"index,omitempty"` // a committed index in its log
}

// Progress returns what the card shows of the node.
func (c Hello) Progress() Progress { return Progress{c.Incarnation(), c.Committed} }

// join returns a mark with everything that either has.
func (m Progress) join(other Progress) Progress {
	return Progress{max(m.Incarnation, other.Incarnation), max(m.Index, other.Index)}
}

// lacks reports whether the node is without something in the mark.
func (c Hello) lacks(m Progress) bool {
	unlisted := m.Incarnation == 0 ||
		len(c.Incarnations) == maxIncarnations && m.Incarnation>>32 < c.Incarnations[0]>>32
	return c.Stored < m.Index || !unlisted && !slices.Contains(c.Incarnations, m.Incarnation)
}
