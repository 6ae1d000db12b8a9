package keybuf

import "github.com/kgs-cluster/kgs/fsm/pb"

// Grant is a run of consecutive positions of one lease, with the encoded keys.
type Grant struct {
	Space uint32 // identifies the tier (key length), as in pb.Grant; 0 is the first one
	Lease uint64 // the number of the lease
	From  uint64 // the first position
	Count uint64 // the number of positions
	Keys  []byte // the keys, one after the other; all have the same length
}

// Positions returns the grant in the form that the log uses, which has no keys.
func (g *Grant) Positions() *pb.Grant {
	return &pb.Grant{Space: g.Space, Lease: g.Lease, From: g.From, Count: g.Count}
}

// Split removes the first n keys and returns them.
func (g *Grant) Split(n uint64) Grant {
	size := len(g.Keys) / int(g.Count) * int(n)
	first := Grant{Space: g.Space, Lease: g.Lease, From: g.From, Count: n, Keys: g.Keys[:size:size]}

	g.From += n
	g.Count -= n
	g.Keys = g.Keys[size:]
	return first
}

// precedes reports whether next continues the grant without a gap.
func (g *Grant) precedes(next *Grant) bool {
	return g.Space == next.Space && g.Lease == next.Lease && g.From+g.Count == next.From
}

// First truncates the grants to their first n keys, in place.
func First(grants []Grant, n uint64) []Grant {
	for i := range grants {
		if n == 0 {
			return grants[:i]
		}
		if grants[i].Count > n {
			grants[i] = grants[i].Split(n)
		}
		n -= grants[i].Count
	}
	return grants
}

// CountKeys returns the number of keys in the grants.
func CountKeys(grants []Grant) (n uint64) {
	for _, g := range grants {
		n += g.Count
	}
	return n
}

// SameTier appends new grants to the grants that one request has collected so far. If the new grants are of another
// tier because the key space grew, SameTier drops the earlier grants: a request gets keys of one length only.
func SameTier(before, more []Grant) []Grant {
	if len(before) > 0 && len(more) > 0 && before[0].Space != more[0].Space {
		return more
	}
	return append(before, more...)
}
