package codes

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// run is a row of runs in memory. Such rows never change.
type run struct {
	length uint32
	keyspace.Run
	take uint64
	// touched has a bit for each position whose code has a row. It is nil unless this process has seen the take.
	touched []uint64
}

func (r run) has(p place) bool { return r.length == p.length && r.Contains(p.pos) }

func (r run) mayHaveRow(pos uint64) bool {
	return r.touched == nil || r.touched[(pos-r.From)/64]&(1<<((pos-r.From)%64)) != 0
}

func (r run) touch(pos uint64) {
	if r.touched != nil {
		r.touched[(pos-r.From)/64] |= 1 << ((pos - r.From) % 64)
	}
}

// Limits of knownRuns.
const (
	maxKnownRuns    = 4096
	maxTouchedWords = 1 << 20 // 8 MiB, for 67 million codes
)

// knownRuns saves the two lookups that take most of a redemption's time. It may differ between replicas.
type knownRuns struct {
	runs  []run // by length and first position
	words int   // of all their touched
}

// after returns the index of the first run that starts after a place.
func (k *knownRuns) after(p place) int {
	at, _ := slices.BinarySearchFunc(k.runs, p, func(r run, p place) int {
		return cmp.Or(cmp.Compare(r.length, p.length), cmp.Compare(r.From, p.pos), -1)
	})
	return at
}

func (k *knownRuns) find(p place) (_ run, ok bool) {
	if at := k.after(p); at > 0 && k.runs[at-1].has(p) {
		return k.runs[at-1], true
	}
	return run{}, false
}

// add adds a run that is not known. At a limit, it forgets all others.
func (k *knownRuns) add(r run) {
	if len(k.runs) == maxKnownRuns || k.words+len(r.touched) > maxTouchedWords {
		*k = knownRuns{}
	}
	k.runs = slices.Insert(k.runs, k.after(place{length: r.length, pos: r.From}), r)
	k.words += len(r.touched)
}
