package keybuf

import (
	"cmp"
	"slices"
	"sort"
)

// chunks holds the keys that the leader has reserved and not yet handed out. Every key has a number, and each
// chunk is a run of keys with consecutive numbers. The chunks are sorted by key length, then by lease (the
// reservation that the keys came from), then by key number. Keys normally arrive and leave in this order.
//
// No method that serves a request scans all chunks, because there may be a million. That happens when clients
// give back scattered keys and the leader reserves those keys again: each key is then a chunk of its own.
type chunks []Grant

// indexFor returns the index at which a grant belongs. The field Space identifies its tier.
func (cs chunks) indexFor(g Grant) int {
	at, _ := slices.BinarySearchFunc(cs, g, func(a, b Grant) int {
		return cmp.Or(
			cmp.Compare(a.Space, b.Space),
			cmp.Compare(a.Lease, b.Lease),
			cmp.Compare(a.From, b.From),
		)
	})
	return at
}

// add adds a grant as a chunk of its own.
func (cs *chunks) add(g Grant) { *cs = slices.Insert(*cs, cs.indexFor(g), g) }

// holds reports whether a chunk has the position.
func (cs chunks) holds(tierID uint32, pos uint64) bool { return cs.find(tierID, pos) != nil }

// find returns the chunk that has the position, or nil. Positions are only in order within a lease,
// so it searches each lease separately.
func (cs chunks) find(tierID uint32, pos uint64) *Grant {
	rest := cs.ofTier(tierID)
	for len(rest) > 0 {
		lease := rest.ofFirstLease()
		at := sort.Search(len(lease), func(i int) bool { return lease[i].From+lease[i].Count > pos })
		if at < len(lease) && lease[at].From <= pos {
			return &lease[at]
		}
		rest = rest[len(lease):]
	}
	return nil
}

// remove takes the key at a position out of its chunk. ok is false if no chunk has it.
func (cs *chunks) remove(tierID uint32, pos uint64) (key Grant, ok bool) {
	chunk := cs.find(tierID, pos)
	if chunk == nil {
		return Grant{}, false
	}
	at := cs.indexFor(*chunk)

	after := *chunk
	before := after.Split(pos - after.From)
	key = after.Split(1)

	rest := slices.DeleteFunc([]Grant{before, after}, func(g Grant) bool { return g.Count == 0 })
	*cs = slices.Replace(*cs, at, at+1, rest...)
	return key, true
}

// ofFirstLease returns the chunks that belong to the same lease as cs[0]. All of cs must be of one tier.
func (cs chunks) ofFirstLease() chunks {
	end := sort.Search(len(cs), func(i int) bool { return cs[i].Lease > cs[0].Lease })
	return cs[:end]
}

// ofTier returns the chunks of one tier.
func (cs chunks) ofTier(tierID uint32) chunks {
	start := sort.Search(len(cs), func(i int) bool { return cs[i].Space >= tierID })
	end := sort.Search(len(cs), func(i int) bool { return cs[i].Space > tierID })
	return cs[start:end]
}

// findTier looks for the shortest key length of which the chunks hold at least n keys. (All keys of a request
// must have the same length.)
//
// If there is such a length, findTier returns the index of its first chunk, and n. Otherwise it returns -1,
// and the largest number of keys that the chunks hold of any one length.
func (cs chunks) findTier(n int) (start, most int) {
	count := 0
	for i := range cs {
		if cs[i].Space != cs[start].Space {
			start = i
			count = 0
		}

		count += int(cs[i].Count)
		if count >= n {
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

// findConsecutive looks for n keys with consecutive numbers, and returns the index of the chunk where they
// begin. Such keys keep the client's receipt short, because a receipt lists the keys as ranges of numbers.
//
// The search begins at cs[start], and gives up after a limited number of chunks or when the key length changes. If
// it finds no such keys, findConsecutive returns the index at which it began.
func (cs chunks) findConsecutive(start, n int) int {
	end := min(len(cs), start+searchChunks+searchPerKey*n)

	// The chunks from first to i are consecutive, and have count keys.
	first := start
	count := 0
	for i := start; i < end && cs[i].Space == cs[start].Space; i++ {
		if i > start && !cs[i-1].precedes(&cs[i]) {
			first = i
			count = 0
		}

		count += int(cs[i].Count)
		if count >= n {
			return first
		}
	}
	return start
}

// cut moves n keys to dst, beginning with the chunk at start. The caller has checked with findTier that the
// tier has enough keys.
func (cs *chunks) cut(dst []Grant, start, n int) []Grant {
	all := *cs
	emptied := 0
	for n > 0 {
		chunk := &all[start+emptied]
		count := min(n, int(chunk.Count))
		dst = append(dst, chunk.Split(uint64(count)))
		n -= count
		if chunk.Count == 0 {
			emptied++
		}
	}

	// Remove the emptied chunks by shifting the chunks before them. There are few of those, because the
	// caller has just searched them, but far more may follow.
	if emptied > 0 {
		copy(all[emptied:], all[:start])
		clear(all[:emptied])
		*cs = all[emptied:]
	}
	return dst
}

const (
	// maxRestoredChunks limits the cost of putting unused keys back into the buffer. The buffer is a sorted slice
	// of chunks (runs of keys with consecutive numbers), and inserting a chunk shifts all later ones. So once the
	// buffer has this many chunks, the method restore drops any keys that would need a new chunk.
	//
	// The limit is high enough that a small key space, which cannot afford to lose keys, never reaches it.
	// Such a key space buffers at most 10,000 keys, and so has at most 10,000 chunks.
	maxRestoredChunks = 1 << 14
	// restore joins chunks up to maxJoinedKeys keys.
	maxJoinedKeys = 1000
)

// restore puts the keys of g back into the buffer. They were taken out for new links, but no link got them, for
// example because the request was refused. restore adds the keys to an adjacent chunk (a run of keys with
// consecutive numbers) if possible, and otherwise inserts a new chunk.
//
// If a new chunk is needed but there are maxRestoredChunks already, restore drops the keys and reports false.
// Dropped keys are never issued.
func (cs *chunks) restore(g Grant) bool {
	all := *cs
	at := all.indexFor(g)

	switch {
	case at > 0 && canJoin(&all[at-1], &g):
		all[at-1] = join(all[at-1], g)
	case at < len(all) && canJoin(&g, &all[at]):
		all[at] = join(g, all[at])
	case len(all) < maxRestoredChunks:
		cs.add(g)
	default:
		return false
	}
	return true
}

// canJoin reports whether two grants are adjacent, and small enough to become one chunk.
func canJoin(first, second *Grant) bool {
	return first.precedes(second) && first.Count+second.Count <= maxJoinedKeys
}

// join returns one grant with a copy of the keys of two adjacent ones.
func join(first, second Grant) Grant {
	first.Count += second.Count
	first.Keys = slices.Concat(first.Keys, second.Keys)
	return first
}
