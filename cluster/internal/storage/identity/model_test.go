package identity

import (
	"fmt"
	"hash/maphash"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestRuleAgainstModel takes every sequence of a few steps from several beginnings. In each state that it reaches, it
// lets every node dial every other one, and checks the handshake. KGS_MODEL_DEEPER=n adds n steps; each costs
// about twenty times as much.
func TestRuleAgainstModel(t *testing.T) {
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	deeper, _ := strconv.Atoi(os.Getenv("KGS_MODEL_DEEPER"))
	for _, c := range []struct {
		members, depth int
		beginning      string
	}{
		{3, 3, ""},
		{4, 2, "a writes"},
		{5, 2, "restart a, stop e, a writes"},
		{3, 2, "a writes, stop c, roll back a"},
		{3, 2, "clone a, clone b, x writes"},
		{3, 2, "empty b, remove b, stop c, b joins, a writes"},
		{3, 2, "empty c, remove c, c joins, a writes, stop c, roll back a, roll back b, a writes, a writes"},
		{3, 2, "remove c, c hears of its removal, copy, clone c, empty c, c joins, a writes"},
		{3, 2, "empty b, empty c, recover a, b joins, a writes"},
		{3, 2, "stop a, stop b, recover c, c leads, stop c, restart a, restart b, a writes"},
	} {
		t.Run(fmt.Sprint(c.members, " ", c.beginning), func(t *testing.T) {
			all, start := steps(c.members), newWorld(c.members)
			for name := range strings.SplitSeq(c.beginning, ", ") {
				if name != "" {
					all[slices.IndexFunc(all, func(s step) bool { return s.name == name })].do(&start)
				}
			}
			explore(t, start, all, c.depth+deeper)
		})
	}
}

// explore searches breadth-first, so it reports a shortest history. To save memory, it keeps paths and hashes.
func explore(t *testing.T, start world, all []step, depth int) {
	seed, known, paths := maphash.MakeSeed(), map[uint64]bool{}, [][]*step{nil}
	for range depth {
		var longer [][]*step
		for _, path := range paths {
			from, names := start, ""
			for _, s := range path {
				s.do(&from)
				names += s.name + ", "
			}
			for i := range all {
				w := from
				all[i].do(&w)
				hash := maphash.Comparable(seed, w)
				if known[hash] {
					continue
				}
				known[hash], longer = true, append(longer, append(slices.Clip(path), &all[i]))
				if fault := w.check(seed, known); fault != "" {
					t.Fatalf(`%s%s; then %s, want ""`, names, all[i].name, fault)
				}
			}
		}
		paths = longer
	}
	t.Log(len(paths), "states in the last round")
}

// check returns what is wrong with a handshake that could happen next. A stopped node could be started for it.
func (w *world) check(seed maphash.Seed, known map[uint64]bool) (fault string) {
	hashes := make([]uint64, len(w.nodes))
	for i, n := range w.nodes {
		if n.stopped = false; n.runs() {
			hashes[i] = maphash.Comparable(seed, n)
		}
	}
	for i := range w.nodes {
		for j := range w.nodes {
			a, b, pair := &w.nodes[i], &w.nodes[j], 3*hashes[i]+hashes[j]
			if hashes[i] == 0 || hashes[j] == 0 || known[pair] {
				continue
			}
			known[pair] = true
			if fault := checkCall(a, b); fault != "" {
				return fmt.Sprintf("%c dials %c: %s", "abcdexy"[i], "abcdexy"[j], fault)
			}
		}
	}
	return ""
}

func checkCall(a, b *node) (fault string) {
	for id, r := range a.rows {
		if r.member() && r.addr == b.addr && id != b.id {
			if out, in := handshake(a, b, ids[id], true); out.OwnRefusal == nil ||
				in.OwnRefusal == nil ||
				a.checkSelf(out) != nil ||
				b.checkSelf(in) != nil {
				return "a call for another node is accepted, or ends one"
			}
		}
	}
	out, in := handshake(a, b, ids[b.id], true)
	fence := a.checkSelf(out)
	switch {
	case a.hello().isOtherCluster(b.hello()):
		if out.OwnRefusal == nil || in.OwnRefusal == nil || fence != nil || b.checkSelf(in) != nil {
			return "another cluster is accepted, or ends a node"
		}
		return ""
	case a.id == b.id:
		clones := a != b && a.disk == b.disk && len(a.members()) != 1
		if out.OwnRefusal == nil || in.OwnRefusal == nil || b.checkSelf(in) != nil || (fence != nil) != clones {
			return "of two nodes with one id, only a dialer that finds its clone ends, and neither accepts the other"
		}
		return ""
	case a.log != "" && b.log != "" && !a.hello().Lineage.Same(b.hello().Lineage):
		back, _ := handshake(b, a, ids[a.id], true)
		ours, theirs := a.hello().Lineage, b.hello().Lineage
		switch ends, endsToo := fence != nil, b.checkSelf(back) != nil; {
		case out.OwnRefusal == nil || in.OwnRefusal == nil:
			return "another lineage is accepted"
		case b.checkSelf(in) != nil:
			return "a caller of another lineage is believed"
		case ends &&
			b.addr != a.rows[b.id].addr &&
			a.seen[b.id].disk == b.disk &&
			uint64(a.seen[b.id].entries) > theirs.From.Index:
			return "a node yields to a recovered old copy that runs elsewhere"
		case ends && endsToo:
			return "both lineages yield"
		case !ends &&
			!endsToo &&
			a.hasLeader &&
			b.hasLeader &&
			a.members()[ids[b.id]] == label(b.addr) &&
			b.members()[ids[a.id]] == label(a.addr):
			return "two sides go on, although each has found the other at a member's address"
		case !ends && ours.Chosen < theirs.Chosen && a.members()[ids[b.id]] == label(b.addr):
			return "a node goes on although it has found a chosen side at a member's address"
		case ends && ours.Chosen > theirs.Chosen:
			return "a chosen side yields"
		case ends && !b.hasLeader && theirs.Count < ours.Count && theirs.Chosen == ours.Chosen:
			return "a recovery yields to an earlier side that cannot serve"
		case ends &&
			a.original &&
			b.original &&
			a.hasMoreThan(b) &&
			b.changed <= int(theirs.From.Index) &&
			theirs.Count == 1 &&
			ours.Count == 0 &&
			theirs.Chosen == 0:
			return "a side with changes yields to a recovery that has none"
		case ends &&
			a.original &&
			b.original &&
			a.hasMoreThan(b) &&
			!strings.Contains(fence.Text, "its side has the only copy") &&
			a.changed > int(max(ours.From.Index, theirs.From.Index)):
			return "a node does not say that it has changes"
		}
		return ""
	}
	if fault := checkOneSide(a, b, out); fault != "" {
		return "the dialer " + fault
	}
	if fault := checkOneSide(b, a, in); fault != "" {
		return "the acceptor " + fault
	}
	return ""
}

// hasMoreThan reports whether the node has a write that the other one lacks.
func (n *node) hasMoreThan(other *node) bool { return !strings.HasPrefix(other.log, n.log[:n.changed]) }

// checkOneSide checks one side of a handshake between different ids of one lineage.
func checkOneSide(n, peer *node, m Handshake) (fault string) {
	r, seen := n.rows[peer.id], n.seen[peer.id]
	forked := !strings.HasPrefix(n.log, peer.log) && !strings.HasPrefix(peer.log, n.log)
	listed := r.member() && r.disk == peer.disk
	memberUntil := len(peer.log)
	if !peer.isMember() { // knowing of its removal must gain it nothing
		memberUntil--
	}
	joinedLater := peer.rows[peer.id].disk == peer.disk && memberUntil > len(n.log) && r.disk != peer.disk
	// Progress cannot tell a log that has grown anew from the one that it has seen, so only the length counts.
	lacks := seen.disk == peer.disk && (len(peer.log) < seen.entries ||
		seen.incarnation != 0 && !slices.Contains(m.Peer.Incarnations, seen.incarnation))
	atHome := m.ReachedTarget() || r.addr == peer.addr
	fence := n.checkSelf(m)
	switch {
	case m.OwnRefusal == nil && n.log != "" && !listed && !joinedLater:
		return "accepts a disk that is not the member's"
	case m.OwnRefusal == nil && lacks:
		return "accepts a directory that lacks what it has seen"
	case m.OwnRefusal != nil && n.original && peer.original && !forked && (listed || joinedLater):
		return "refuses a healthy member: " + m.OwnRefusal.Text
	case fence != nil && n.original && !excused(n, peer, m):
		return "is healthy, but ends: " + fence.Text
	case fence == nil &&
		m.OwnRefusal == nil &&
		m.PeerRefusal != nil &&
		n.log != "" &&
		atHome &&
		(!forked || m.PeerRefusal.Reason == StaleCopy):
		return "goes on although it is refused: " + m.PeerRefusal.Text
	}
	return ""
}

// excused reports whether a healthy node has no way to doubt a peer that tells it to end.
func excused(n, peer *node, m Handshake) bool {
	leftBehind := n.log == "" && peer.hello().Lineage.Count > 0 // by a recovery, before its first entry
	return leftBehind || m.OwnRefusal == nil && peer.clone && (m.ReachedTarget() || n.rows[peer.id].addr == peer.addr)
}
