package keybuf

import (
	"cmp"
	"slices"
	"sort"
)

// chunks are the keys in a buffer, ordered by length, lease and position. That is the order in
// which they arrive, and in which they are issued. Keys that clients have returned one by one
// make a chunk each, so there may be a million. No method that serves a request looks at all of
// them.
type chunks []Grant

// indexFor returns the index at which a grant belongs.
func (cs chunks) indexFor(g Grant) int {
	at, _ := slices.BinarySearchFunc(cs, g, func(a, b Grant) int {
		return cmp.Or(cmp.Compare(a.Space, b.Space), cmp.Compare(a.Lease, b.Lease), cmp.Compare(a.From, b.From))
	})
	return at
}

// add adds a grant as a chunk of its own.
func (cs *chunks) add(g Grant) { *cs = slices.Insert(*cs, cs.indexFor(g), g) }

// holds reports whether a chunk has the position. It searches each lease separately.
func (cs chunks) holds(space uint32, pos uint64) bool {
	for rest := cs.ofLength(space); len(rest) > 0; {
		lease := rest[:sort.Search(len(rest), func(i int) bool { return rest[i].Lease > rest[0].Lease })]
		at := sort.Search(len(lease), func(i int) bool { return lease[i].From+lease[i].Count > pos })
		if at < len(lease) && lease[at].From <= pos {
			return true
		}
		rest = rest[len(lease):]
	}
	return false
}

// ofLength returns the chunks of one key length.
func (cs chunks) ofLength(space uint32) chunks {
	cs = cs[sort.Search(len(cs), func(i int) bool { return cs[i].Space >= space }):]
	return cs[:sort.Search(len(cs), func(i int) bool { return cs[i].Space > space })]
}

// lengthWith returns the index of the first chunk of the shortest length that has n keys. All
// keys of a request have the same length. If no length has that many, it returns -1 and the
// most that one has.
func (cs chunks) lengthWith(n int) (start, most int) {
	count := 0
	for i := range cs {
		if cs[i].Space != cs[start].Space {
			start, count = i, 0
		}
		if count += int(cs[i].Count); count >= n {
			return start, n
		}
		most = max(most, count)
	}
	return -1, most
}

// findConsecutive may look at searchChunks chunks, and at searchPerKey more for each key of the
// request.
const (
	searchChunks = 1000
	searchPerKey = 16
)

// findConsecutive returns the index of a chunk that begins n consecutive keys of the same
// length. It searches from start, and returns start if it finds none. Consecutive keys make a
// short receipt, because it lists each run.
func (cs chunks) findConsecutive(start, n int) int {
	first, count := start, 0
	for i := start; i < min(len(cs), start+searchChunks+searchPerKey*n) && cs[i].Space == cs[start].Space; i++ {
		if i > start && !cs[i-1].precedes(&cs[i]) {
			first, count = i, 0
		}
		if count += int(cs[i].Count); count >= n {
			return first
		}
	}
	return start
}

// cut moves n keys to dst, beginning with the chunk at start.
func (cs *chunks) cut(dst []Grant, start, n int) []Grant {
	all, end := *cs, start
	for n > 0 {
		k := min(n, int(all[end].Count))
		dst = append(dst, all[end].Split(uint64(k)))
		if n -= k; all[end].Count == 0 {
			end++
		}
	}

	if empty := end - start; empty > 0 {
		copy(all[empty:], all[:start]) // the caller has just searched these; far more chunks may follow
		clear(all[:empty])
		*cs = all[empty:]
	}
	return dst
}

const (
	// With maxRestoredChunks chunks, restore adds no more, because that would move them all.
	// The keys stay used then. Exclusions can make a chunk of each key, so the limit is above
	// the 10,000 keys that a small key space buffers.
	maxRestoredChunks = 1 << 14
	// restore joins chunks up to maxJoinedKeys keys.
	maxJoinedKeys = 1000
)

// restore adds keys that were lent, and joins them to an adjacent chunk if it can. It reports
// whether there was room.
func (cs *chunks) restore(g Grant) bool {
	all, at := *cs, cs.indexFor(g)
	switch {
	case at > 0 && all[at-1].precedes(&g) && all[at-1].Count+g.Count <= maxJoinedKeys:
		c := &all[at-1]
		c.Keys, c.Count = slices.Concat(c.Keys, g.Keys), c.Count+g.Count
	case at < len(all) && g.precedes(&all[at]) && all[at].Count+g.Count <= maxJoinedKeys:
		c := &all[at]
		c.Keys = slices.Concat(g.Keys, c.Keys)
		c.From = g.From
		c.Count = c.Count + g.Count
	case len(all) < maxRestoredChunks:
		cs.add(g)
	default:
		return false
	}

	return true
}
