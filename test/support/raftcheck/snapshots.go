package raftcheck

import "github.com/hashicorp/raft"

// offered is what raft was told about a snapshot.
type offered struct {
	end         position
	servers     []raft.Server
	isRedundant bool // the node had that entry
}

// creating is called when raft begins a snapshot. Only a later restore shows that it was a received one.
func (p *Process) creating(end position, servers []raft.Server) {
	p.offered = offered{
		end:         end,
		servers:     servers,
		isRedundant: !p.isInDoubt() && p.has(end),
	}
}

// installing is called before a received snapshot replaces the state.
func (p *Process) installing() {
	p.findHistory()
	p.isInstalling = true

	if p.offered.isRedundant {
		p.violate(NeededSnapshot, "installs a snapshot that ends with %s, which it has", p.offered.end)
	}
}

// installed is called once the state is that of the snapshot.
func (p *Process) installed() {
	p.isInstalling = false
	p.base = p.offered.end.index
	p.notify(Installs)

	if p.node == nil {
		return
	}

	end, state := p.offered.end, p.node.state()
	if state.index > end.index || !p.history.isLastCommand(state, end) {
		p.violate(TrueSnapshot, "installs a snapshot that claims to end with %s, but its state ends with %s", end, state)
	}
	if l := p.history.listAt(end.index); l != nil && !l.matches(p.offered.servers) {
		p.violate(TrueSnapshot, "installs a snapshot that ends with %s and has the list %s, instead of %s",
			end, describe(p.offered.servers), l)
	}
}

// isLastCommand reports whether the committed log up to end has its last command at state. Raft's own entries
// may follow, because a state does not count them.
func (h *history) isLastCommand(state, end position) bool {
	if end.index <= h.inherited {
		return true
	}

	c, isKnown := h.committed[end.index]
	if len(h.holders[end]) == 0 || isKnown && c.term != end.term {
		return false
	}

	for index := state.index + 1; index <= end.index; index++ {
		if h.committed[index].isCommand {
			return false
		}
	}

	c, isKnown = h.committed[state.index]
	return !isKnown || c.term == state.term
}

// opened checks the state with which a node has started. It has replayed a part of its log without raft.
func (p *Process) opened(node inside) {
	p.node = node

	state := node.state()
	if p.history == nil || state.index == 0 || p.isInDoubt() {
		return
	}
	p.checkCommitted(state)

	// In this order, a concurrent compaction cannot look like a gap.
	first, term := p.drive.Log.First(), p.drive.Log.TermAt(state.index)
	snapshot, _ := p.drive.NewestSnapshot()
	if state.index > snapshot && (first > snapshot+1 || term != state.term) {
		p.violate(StateInLog, "starts with a state at %s and a snapshot at %d, and its log lacks the entries between",
			state, snapshot)
	}
}
