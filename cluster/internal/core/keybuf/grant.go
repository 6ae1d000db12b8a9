package keybuf

// Grant is a run of consecutive positions of one lease, with the encoded keys.
type Grant struct {
	Space              uint32 // identifies the key space and the length, as in pb.Grant
	Lease, From, Count uint64
	Keys               []byte // concatenated; all have the same length
}

// Split removes the first n keys and returns them.
func (g *Grant) Split(n uint64) Grant {
	size := len(g.Keys) / int(g.Count) * int(n)
	first := Grant{g.Space, g.Lease, g.From, n, g.Keys[:size:size]}
	g.From = g.From + n
	g.Count = g.Count - n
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

// SameLength appends more to the grants of one caller, who must get keys of one length. If the key
// space has grown since, it drops the earlier grants, and nobody gets their keys.
func SameLength(before, more []Grant) []Grant {
	if len(before) > 0 && len(more) > 0 && before[0].Space != more[0].Space {
		return more
	}
	return append(before, more...)
}
