package keybuf

import (
	"iter"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Encoder turns positions into keys, for one tier (key length) of a key space. It drops keys that must not
// be issued: reserved words, and keys that contain a blocked word. Dropped keys stay in used_keys.
type Encoder struct {
	Space uint32                // as in Grant
	Perm  *keyspace.Permutation // maps positions to keys

	reserved  []uint64            // the positions of the reserved words, sorted
	blocklist *keyspace.Blocklist // nil if no word is blocked
}

// NewEncoder returns an encoder that drops reserved words and keys that contain a word from blocklist.
// Reserved words are paths that the HTTP server uses itself, so they cannot be the key of a link.
func NewEncoder(tierID uint32, perm *keyspace.Permutation, reserved []string, blocklist *keyspace.Blocklist) Encoder {
	e := Encoder{Space: tierID, Perm: perm, blocklist: blocklist}
	for _, word := range reserved {
		if pos, ok := perm.Position(word); ok {
			e.reserved = append(e.reserved, pos)
		}
	}
	slices.Sort(e.reserved)
	return e
}

// Encode computes the keys for the positions of the grants. It leaves out reserved words and keys
// with a blocked word, so it may return fewer keys than there are positions.
func (e Encoder) Encode(grants []*pb.Grant) []Grant {
	var encoded []Grant
	for _, g := range grants {
		positions := keyspace.Run{From: g.From, To: g.From + g.Count}
		for _, run := range e.withoutReserved(positions) {
			keys := e.Perm.AppendKeys(nil, run.From, run.Len())
			encoded = slices.AppendSeq(encoded, e.withoutBlocked(e.grant(g.Lease, run, keys)))
		}
	}
	return encoded
}

// Blocks reports whether the key at a position is never issued, because it is a reserved word or
// contains a blocked word. It does not know which keys are excluded.
func (e Encoder) Blocks(pos uint64) bool {
	if _, isReserved := slices.BinarySearch(e.reserved, pos); isReserved {
		return true
	}
	return e.blocklist != nil && e.blocklist.Blocks(e.Perm.AppendKey(nil, pos))
}

// grant returns the grant for a run of a lease, given its keys.
func (e Encoder) grant(lease uint64, run keyspace.Run, keys []byte) Grant {
	return Grant{Space: e.Space, Lease: lease, From: run.From, Count: run.Len(), Keys: keys}
}

// withoutReserved returns the parts of a run that lie between the reserved words.
func (e Encoder) withoutReserved(run keyspace.Run) []keyspace.Run {
	var parts []keyspace.Run
	first, _ := slices.BinarySearch(e.reserved, run.From)
	for _, pos := range e.reserved[first:] {
		if pos >= run.To {
			break
		}
		if run.From < pos {
			parts = append(parts, keyspace.Run{From: run.From, To: pos})
		}
		run.From = pos + 1
	}

	if run.From < run.To {
		parts = append(parts, run)
	}
	return parts
}

// withoutBlocked returns the parts of a grant that lie between the keys with a blocked word.
func (e Encoder) withoutBlocked(g Grant) iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		for g.Count > 0 {
			allowed := e.countAllowed(g)
			if allowed == g.Count {
				yield(g)
				return
			}
			if allowed > 0 && !yield(g.Split(allowed)) {
				return
			}

			// The grant now begins with a blocked key. Drop it.
			g.Split(1)
		}
	}
}

// countAllowed returns how many keys at the start of a grant contain no blocked word.
func (e Encoder) countAllowed(g Grant) uint64 {
	if e.blocklist == nil {
		return g.Count
	}

	length := e.Perm.Space().KeyLength()
	for i := range g.Count {
		key := g.Keys[int(i)*length:][:length]
		if e.blocklist.Blocks(key) {
			return i
		}
	}
	return g.Count
}
