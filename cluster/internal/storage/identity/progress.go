package identity

import "slices"

// Progress is how far a member is known to have come. A member never falls behind its progress, unless its
// data directory is rolled back.
type Progress struct {
	Incarnation uint64 `json:"incarnation,omitempty"`
	// Index is a committed index in the member's log.
	Index uint64 `json:"index,omitempty"`
}

// Progress returns the progress that the hello shows.
func (h Hello) Progress() Progress {
	return Progress{Incarnation: h.Incarnation(), Index: h.Committed}
}

// merge returns the progress that includes both.
func (p Progress) merge(other Progress) Progress {
	return Progress{
		Incarnation: max(p.Incarnation, other.Incarnation),
		Index:       max(p.Index, other.Index),
	}
}

// lacks reports whether the node has lost some of the progress that it has made.
func (h Hello) lacks(p Progress) bool {
	return h.Stored < p.Index || h.lacksIncarnation(p.Incarnation)
}

// The upper half of an incarnation is a counter, so that incarnations ascend. The lower half is
// random, so that two copies of one directory get different ones.
const randomBits = 32

// maxIncarnations is how many incarnations a hello lists.
const maxIncarnations = 32

// Incarnation returns the latest incarnation, or 0 if there is none.
func (h Hello) Incarnation() uint64 {
	if len(h.Incarnations) == 0 {
		return 0
	}
	return h.Incarnations[len(h.Incarnations)-1]
}

// lacksIncarnation reports whether the hello should list an incarnation, and does not.
func (h Hello) lacksIncarnation(incarnation uint64) bool {
	if incarnation == 0 {
		return false
	}

	isFull := len(h.Incarnations) == maxIncarnations
	if isFull && incarnation>>randomBits < h.Incarnations[0]>>randomBits {
		return false
	}
	return !slices.Contains(h.Incarnations, incarnation)
}

// nextIncarnations returns the list of past incarnations with a new one at its end.
func nextIncarnations(past []uint64, random uint32) []uint64 {
	counter := Hello{Incarnations: past}.Incarnation()>>randomBits + 1
	return appendBounded(past, counter<<randomBits|uint64(random), maxIncarnations)
}

// appendBounded returns a copy of list with item at its end. It drops the oldest items beyond limit.
func appendBounded[T any](list []T, item T, limit int) []T {
	dropped := max(len(list)+1-limit, 0)
	return append(slices.Clone(list[dropped:]), item)
}
