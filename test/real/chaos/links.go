package chaos

import (
	"cmp"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// link is a link that clients can ask for. Only the worker that created it changes it.
type link struct {
	key string
	// doubtful is set once the link may be gone, or a change has an unknown outcome. Nobody changes it then.
	doubtful atomic.Bool
}

// links are the links of all clients, in the order of their creation.
type links struct {
	mu  sync.Mutex
	all []*link
}

// add keeps the link of a creation. It returns nil if the creation was refused or its key is unknown.
func (s *links) add(create oracle.Op) *link {
	l := &link{key: cmp.Or(create.GotKey, create.Alias, create.TakenKey)}
	if l.key == "" || create.Outcome == oracle.Refused {
		return nil
	}
	l.doubtful.Store(create.Outcome == oracle.Unknown)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, l)
	return l
}

// list returns the links so far. The caller must not change the slice.
func (s *links) list() []*link {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}

// any returns a random link, or nil if there is none.
func (s *links) any(random *rand.Rand) *link {
	if all := s.list(); len(all) > 0 {
		return pick(random, all)
	}
	return nil
}

// certain returns up to n links that certainly exist.
func (s *links) certain(n int) (found []*link) {
	for _, l := range s.list() {
		if !l.doubtful.Load() && len(found) < n {
			found = append(found, l)
		}
	}
	return found
}
