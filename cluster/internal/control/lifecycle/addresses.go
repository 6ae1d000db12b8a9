package lifecycle

import (
	"sync"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// addressBook has the actual addresses of members that have moved, while raft's configuration still has their old
// addresses. The nodes cannot wait for the configuration to be updated: only a leader can do that, and they may
// need the new addresses to elect a leader.
//
// An address that a peer reports is only a hint, which this node checks with a probe (a trial handshake). The
// member counts as moved once probes have failed to find it at its configured address, and have found it at the new
// address.
type addressBook struct {
	mu sync.Mutex

	// Both maps are by id.
	hints map[string]string
	moves map[string]move
}

// move says where a probe has found a member instead of at its configured address.
type move struct {
	configured string
	actual     string
}

// addHints records the addresses that a hello has for known nodes. It reports whether one of them
// is a reason to probe.
func (b *addressBook) addHints(hello identity.Hello, known map[string]string) (isNew bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	add := func(id, addr string) {
		if known[id] == "" || addr == "" || addr == b.hints[id] {
			return
		}
		b.hints[id] = addr

		// The configured address is only news if the member had left it.
		if _, hasMoved := b.moves[id]; hasMoved || addr != known[id] {
			isNew = true
		}
	}

	// This node trusts its own probes more than those of the peer.
	for id, addr := range hello.Moved {
		if _, hasMoved := b.moves[id]; !hasMoved {
			add(id, addr)
		}
	}
	add(hello.NodeID, hello.Address)
	return isNew
}

func (b *addressBook) hint(id string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.hints[id]
}

// recordFound records where a probe has found a member, and reports whether that is a new move.
func (b *addressBook) recordFound(id, configured, actual string) (isNew bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if actual == configured {
		delete(b.moves, id)
		return false
	}

	found := move{configured: configured, actual: actual}
	isNew = b.moves[id] != found
	b.moves[id] = found
	return isNew
}

// maxMoved keeps a hello small enough for a handshake.
const maxMoved = 8

// moved returns, by id, the actual addresses that the configuration still lacks.
func (b *addressBook) moved(members map[string]string) map[string]string {
	b.mu.Lock()
	defer b.mu.Unlock()

	var addrs map[string]string
	for id, m := range b.moves {
		if m.configured != members[id] || len(addrs) == maxMoved {
			continue
		}
		if addrs == nil {
			addrs = map[string]string{}
		}
		addrs[id] = m.actual
	}
	return addrs
}

// Resolve returns the address at which to dial the member whose configured address is addr.
func (l *Loop) Resolve(id, addr string) string {
	l.addresses.mu.Lock()
	defer l.addresses.mu.Unlock()

	m, hasMoved := l.addresses.moves[id]
	if hasMoved && (addr == m.configured || addr == Vacated(id)) {
		return m.actual
	}
	return addr
}

// IsElsewhere reports whether a member, which may be this node, is known not to be at its
// configured address.
func (l *Loop) IsElsewhere(id, configured string) bool {
	if id == l.id && configured != l.Address {
		return true
	}
	return l.Resolve(id, configured) != configured
}

// Vacated returns what the configuration has for a member between giving up its address and
// getting another one. Dialing it fails at once.
func Vacated(id string) string { return "(" + id + " is moving)" }
