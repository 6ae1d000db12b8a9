package propose

import (
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The state machine can forget the results of a session up to its oldest command in progress. A
// slow command would make it remember all later ones, so these continue in a new session.
const (
	maxHeldBack    = 8192 // a new session begins once a slow command holds back this many results
	maxOldSessions = 64   // with this many unfinished sessions, the newest grows up to fsm.MaxSessionResults
)

// RequestIDs numbers the commands of this process. It tracks up to which number all are
// finished, so that the state machine can forget their results.
type RequestIDs struct {
	heldBack int // maxHeldBack, except in tests

	mu     sync.Mutex
	newest *idSession
	old    []*idSession // earlier sessions that the state machine cannot forget yet
}

// idSession numbers the commands of a session.
type idSession struct {
	id       uint64
	next     uint64
	answered uint64 // every number below is finished
	finished map[uint64]struct{}
}

// NewRequestIDs begins a new session.
func NewRequestIDs() *RequestIDs { return &RequestIDs{heldBack: maxHeldBack, newest: newIDSession()} }

func newIDSession() *idSession {
	return &idSession{id: rand.Uint64(), next: 1, answered: 1, finished: map[uint64]struct{}{}}
}

// Assign gives each command its id.
func (r *RequestIDs) Assign(commands []*pb.Command) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if len(r.newest.finished) >= r.heldBack && len(r.old) < maxOldSessions {
		r.old = append(r.old, r.newest)
		r.newest = newIDSession()
	}

	ended := slices.IndexFunc(r.old, func(s *idSession) bool { return s.answered == s.next })
	if ended >= 0 && len(commands) > 0 { // a last command in this session tells the state machine
		r.old[ended].assign(commands[:1])
		r.old = slices.Delete(r.old, ended, ended+1)
		commands = commands[1:]
	}
	r.newest.assign(commands)
}

func (s *idSession) assign(commands []*pb.Command) {
	for _, cmd := range commands {
		cmd.Request = &pb.RequestID{Session: s.id, Seq: s.next, Answered: s.answered}
		s.next++
	}
}

// Finish records that the commands will never be sent again.
func (r *RequestIDs) Finish(commands []*pb.Command) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, cmd := range commands {
		if s := r.session(cmd.Request.Session); s != nil {
			s.finish(cmd.Request.Seq)
		}
	}
}

// session returns nil for a session that has ended.
func (r *RequestIDs) session(id uint64) *idSession {
	if r.newest.id == id {
		return r.newest
	}
	for _, s := range r.old {
		if s.id == id {
			return s
		}
	}
	return nil
}

func (s *idSession) finish(seq uint64) {
	s.finished[seq] = struct{}{}
	for {
		if _, ok := s.finished[s.answered]; !ok {
			return
		}
		delete(s.finished, s.answered)
		s.answered++
	}
}
