package keytable

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	maxWatched    = 32      // runs
	maxWatchedRun = 1 << 22 // positions, one bit each: 512 KiB
)

// watchedRun is a bitmap of the keys in a leased run that have, or had, a link. It saves a
// lookup in the store for each new link. The bitmap is complete: no key had a link when the run
// was first leased, and bind records every link since. It stays valid if the keys are released
// and leased again.
type watchedRun struct {
	space  *space
	direct bool // whether the lease was direct
	run    keyspace.Run
	bound  []uint64 // one bit for each position; nil if none has a link
}

// watch starts recording the links of a run that has just been leased for the first time.
// Replicas may watch different runs: this affects only their speed.
func (t *Tables) watch(s *space, direct bool, run keyspace.Run) {
	if run.From >= run.To || run.Len() > maxWatchedRun || s.row.Standalone {
		return
	}

	// A stream of small leases, such as those for idempotent requests, must not displace the
	// runs of the leader's buffer. So leases of one kind get at most half of the slots.
	sameKind, oldest := 0, 0
	for i, w := range slices.Backward(t.watched) {
		if w.direct == direct && (w.direct || w.space == s) {
			sameKind, oldest = sameKind+1, i
		}
	}

	if sameKind == maxWatched/2 {
		t.watched = slices.Delete(t.watched, oldest, oldest+1)
	} else if len(t.watched) == maxWatched {
		t.watched = slices.Delete(t.watched, 0, 1)
	}
	t.watched = append(t.watched, watchedRun{space: s, direct: direct, run: run})
}

// bind records that the key at position pos of a space has a link. The key may belong to other
// spaces, too.
func (t *Tables) bind(in *space, pos uint64, key string) {
	t.bindPosition(in, pos)
	for _, i := range t.index.Candidates(key) {
		if s := t.spaces[i]; s != in && !s.row.Standalone {
			if other, ok := s.perm.Position(key); ok {
				t.bindPosition(s, other)
			}
		}
	}
}

func (t *Tables) bindPosition(s *space, pos uint64) {
	for i := range t.watched {
		if w := &t.watched[i]; w.space == s && w.run.Contains(pos) {
			if w.bound == nil {
				w.bound = make([]uint64, (w.run.Len()+63)/64)
			}
			w.bound[(pos-w.run.From)/64] |= 1 << ((pos - w.run.From) % 64)
		}
	}
}

// isBound reports whether the key at a leased position has, or had, a link.
func (t *Tables) isBound(s *space, pos uint64, key string) bool {
	if s.row.Standalone { // a link with the same key has nothing to do with it
		return false
	}
	if w := t.watching(s, pos); w != nil {
		return w.has(pos)
	}
	return t.hadLink([]byte(key))
}

// anyBound reports whether any key of a grant has, or had, a link.
func (t *Tables) anyBound(s *space, g *pb.Grant) bool {
	if s.row.Standalone {
		return false
	}

	var keys []byte
	length := s.perm.Space().KeyLength()
	for i := range g.Count {
		if w := t.watching(s, g.From+i); w != nil {
			if w.has(g.From + i) {
				return true
			}
			continue
		}
		if keys == nil {
			keys = s.perm.AppendKeys(nil, g.From, g.Count)
		}
		if t.hadLink(keys[int(i)*length:][:length]) {
			return true
		}
	}

	return false
}

// watching returns the watched run that contains a position, or nil.
func (t *Tables) watching(s *space, pos uint64) *watchedRun {
	for i := len(t.watched) - 1; i >= 0; i-- {
		if w := &t.watched[i]; w.space == s && w.run.Contains(pos) {
			return w
		}
	}
	return nil
}

func (w *watchedRun) has(pos uint64) bool {
	return w.bound != nil && w.bound[(pos-w.run.From)/64]&(1<<((pos-w.run.From)%64)) != 0
}
