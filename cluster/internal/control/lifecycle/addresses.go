package lifecycle

import (
	"sync"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// addresses knows where members are that raft's configuration has elsewhere. Changing the
// configuration needs a leader, and electing one may need these addresses. They are used only
// after a greeting has missed the member at its configured address and has found it there.
type addresses struct {
	mu      sync.Mutex
	claims  map[string]string // by id, where a member is said to be
	detours map[string]detour // by id
}

// detour is the address at which a member was found instead of its configured one.
type detour struct{ configured, actual string }

// maxMoved keeps a card small enough for a handshake.
const maxMoved = 8

// hear notes the addresses on a card, and reports whether there is a new one.
func (a *addresses) hear(card identity.Hello, members map[string]string) (news bool) {
	a.mu.Lock()
	defer a.mu.Unlock()

	note := func(id, addr string) {
		if members[id] != "" && addr != "" && addr != a.claims[id] {
			news = news || addr != members[id] || a.detours[id] != detour{}
			a.claims[id] = addr
		}
	}

	for id, addr := range card.Moved {
		if _, found := a.detours[id]; !found {
			note(id, addr)
		}
	}

	note(card.NodeID, card.Address)
	return news
}

func (a *addresses) claim(id string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.claims[id]
}

// noteFound records where a greeting has found a member, and reports whether that is a new detour.
func (a *addresses) noteFound(id, configured, actual string) (news bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if actual == configured {
		delete(a.detours, id)
		return false
	}
	news = a.detours[id] != detour{configured, actual}
	a.detours[id] = detour{configured, actual}
	return news
}

// Resolve returns the address at which to dial the member whose configured address is addr.
func (l *Loop) Resolve(id, addr string) string {
	l.addresses.mu.Lock()
	defer l.addresses.mu.Unlock()
	if d, ok := l.addresses.detours[id]; ok && (addr == d.configured || addr == Vacated(id)) {
		return d.actual
	}
	return addr
}

// IsElsewhere reports whether a member, which may be this node, is known not to be at its
// configured address.
func (l *Loop) IsElsewhere(id, configured string) bool {
	return id == l.id && configured != l.Address || l.Resolve(id, configured) != configured
}

// Vacated returns what the configuration has for a member between giving up its address and
// getting another one. Dialing it fails at once.
func Vacated(id string) string { return "(" + id + " is moving)" }

// detoursFor returns the detours that are still needed, for other nodes.
func (a *addresses) detoursFor(members map[string]string) (moved map[string]string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, d := range a.detours {
		if d.configured == members[id] && len(moved) < maxMoved {
			if moved == nil {
				moved = map[string]string{}
			}
			moved[id] = d.actual
		}
	}
	return moved
}
