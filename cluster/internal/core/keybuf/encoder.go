package keybuf

import (
	"iter"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Encoder returns the keys for positions of a key space, for one key length. It leaves out keys
// that must not be issued. These stay in used_keys.
type Encoder struct {
	Space   uint32 // as in Grant
	Perm    *keyspace.Permutation
	blocked []uint64            // positions of reserved words, sorted
	words   *keyspace.Blocklist // keys that contain one of these words are not issued
}

// NewEncoder returns an encoder that leaves out reserved words, and keys with a blocked word in
// them.
func NewEncoder(space uint32, perm *keyspace.Permutation, reserved []string, words *keyspace.Blocklist) Encoder {
	e := Encoder{Space: space, Perm: perm, words: words}
	for _, word := range reserved {
		if pos, ok := perm.Position(word); ok {
			e.blocked = append(e.blocked, pos)
		}
	}
	slices.Sort(e.blocked)
	return e
}

// unblocked returns the run without the reserved words.
func (e Encoder) unblocked(run keyspace.Run) []keyspace.Run {
	var parts []keyspace.Run
	i, _ := slices.BinarySearch(e.blocked, run.From)
	for ; i < len(e.blocked) && e.blocked[i] < run.To; i++ {
		if run.From < e.blocked[i] {
			parts = append(parts, keyspace.Run{From: run.From, To: e.blocked[i]})
		}
		run.From = e.blocked[i] + 1
	}
	if run.From < run.To {
		parts = append(parts, run)
	}
	return parts
}

// allowed returns the parts of a grant without the keys that contain a blocked word.
func (e Encoder) allowed(g Grant) iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		length := e.Perm.Space().KeyLength()
		for n := uint64(0); e.words != nil && n < g.Count; { // n keys at the start of g are allowed
			if !e.words.Blocks(g.Keys[int(n)*length:][:length]) {
				n++
				continue
			}
			if n > 0 && !yield(g.Split(n)) {
				return
			}
			g.From = g.From + 1
			g.Count = g.Count - 1
			g.Keys = g.Keys[length:]
			n = 0
		}

		if g.Count > 0 {
			yield(g)
		}
	}
}

// Blocks reports whether the key at a position is never issued.
func (e Encoder) Blocks(pos uint64) bool {
	_, blocked := slices.BinarySearch(e.blocked, pos)
	return blocked || e.words != nil && e.words.Blocks(e.Perm.AppendKey(nil, pos))
}

// Encode returns the keys of the grants that may be issued.
func (e Encoder) Encode(grants []*pb.Grant) []Grant {
	var encoded []Grant
	for _, g := range grants {
		for _, run := range e.unblocked(keyspace.Run{From: g.From, To: g.From + g.Count}) {
			whole := Grant{e.Space, g.Lease, run.From, run.Len(), e.Perm.AppendKeys(nil, run.From, run.Len())}
			encoded = slices.AppendSeq(encoded, e.allowed(whole))
		}
	}
	return encoded
}
