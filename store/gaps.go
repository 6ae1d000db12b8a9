package store

import (
	"cmp"
	"slices"
	"sort"
	"sync"
)

// Pebble steps over deleted and overwritten rows one by one until it compacts them. In LinkLists they pile up
// where most scans start: at the newest links, and at the most visited ones. So the store remembers where a scan
// found many of them, and later scans seek past them. Replicas may know different gaps; this affects only speed.

const (
	maxGaps = 1024
	// worthAGap is the number of dead rows that take longer to step over than a seek.
	worthAGap = 32
	// maxMissed bounds the commits that are recorded for one Reader.
	maxMissed = 1024
)

// gap is a range [from, to) of keys without rows.
type gap struct {
	from, to string
	dead     int // estimated number of dead rows
}

// gaps are in ascending order and do not touch.
type gaps []gap

// after returns the gaps that end after key.
func (g gaps) after(key string) gaps {
	return g[sort.Search(len(g), func(i int) bool { return g[i].to > key }):]
}

// with merges a gap with those that it touches. If there are none, it is added if that is worthwhile.
func (g gaps) with(add gap) gaps {
	i := sort.Search(len(g), func(i int) bool { return g[i].to >= add.from })
	j := i
	for ; j < len(g) && g[j].from <= add.to; j++ {
		add = gap{min(add.from, g[j].from), max(add.to, g[j].to), add.dead + g[j].dead}
	}
	if i == j && add.dead < worthAGap {
		return g
	}
	return slices.Replace(g, i, j, add).bounded()
}

// without splits the gap that contains key.
func (g gaps) without(key string) gaps {
	i := len(g) - len(g.after(key))
	if i == len(g) || g[i].from > key {
		return g
	}
	halves := []gap{{g[i].from, key, g[i].dead / 2}, {key + "\x00", g[i].to, g[i].dead / 2}}
	halves = slices.DeleteFunc(halves, func(h gap) bool { return h.dead == 0 || h.from == h.to })
	return slices.Replace(g, i, i+1, halves...).bounded()
}

// withoutPuts splits the gaps at all rows that are put.
func (g gaps) withoutPuts(writes []gapWrite) gaps {
	for _, w := range writes {
		if !w.deleted {
			g = g.without(w.key)
		}
	}
	return g
}

// bounded keeps the more useful half if there are too many gaps.
func (g gaps) bounded() gaps {
	if len(g) > maxGaps {
		slices.SortFunc(g, func(a, b gap) int { return cmp.Compare(b.dead, a.dead) })
		g = g[:maxGaps/2]
		slices.SortFunc(g, func(a, b gap) int { return cmp.Compare(a.from, b.from) })
	}
	return g
}

// gapWrite is a write to LinkLists.
type gapWrite struct {
	key     string
	deleted bool
}

// gapTracker keeps the gaps of a state correct while it changes. Gaps shrink before a commit and grow after it,
// so they are valid for a snapshot that is taken at any time.
type gapTracker struct {
	mu      sync.Mutex
	known   gaps                     // replaced, not modified, because readers share it
	pending []gapWrite               // of the running commit
	next    gaps                     // replaces known after that commit
	missed  map[*Reader][][]gapWrite // the commits that a reader's snapshot may lack
}

func (t *gapTracker) beforeCommit(writes []gapWrite) {
	if len(writes) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.next = slices.Clone(t.known)
	for _, w := range writes {
		if w.deleted {
			t.next = t.next.with(gap{w.key, w.key + "\x00", 1})
		} else {
			t.next = t.next.without(w.key)
		}
	}
	t.known, t.pending = slices.Clone(t.known).withoutPuts(writes), writes
	for r, missed := range t.missed {
		if t.missed[r] = append(missed, writes); len(missed) == maxMissed {
			delete(t.missed, r)
		}
	}
}

func (t *gapTracker) afterCommit(writes []gapWrite) {
	if len(writes) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known, t.next, t.pending = t.next, nil, nil
}

// open gives r a snapshot, and the gaps in it.
func (t *gapTracker) open(r *Reader) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.missed == nil {
		t.missed = map[*Reader][][]gapWrite{}
	}
	t.missed[r] = [][]gapWrite{t.pending}
	r.snap, r.known = r.s.pdb.NewSnapshot(), t.known
}

// close remembers the gaps that r has found, as far as they still exist.
func (t *gapTracker) close(r *Reader) {
	t.mu.Lock()
	defer t.mu.Unlock()
	missed, ok := t.missed[r]
	delete(t.missed, r)
	if !ok || len(r.found) == 0 {
		return
	}
	for _, writes := range missed {
		r.found = r.found.withoutPuts(writes)
	}
	t.known = slices.Clone(t.known)
	for _, g := range r.found {
		if t.known = t.known.with(g); t.pending != nil {
			t.next = t.next.with(g)
		}
	}
}
