package propose

import (
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	// maxHeldBack is how many results a slow command may hold back before a new session begins.
	maxHeldBack = 8192
	// maxOldSessions limits the unfinished earlier sessions. At the limit no new session begins,
	// and the newest one grows up to fsm.MaxSessionResults.
	maxOldSessions = 64
)

// RequestIDs gives commands unique ids, so that this process can safely retry a command. The state machine
// stores the result for each id, and answers a retry with the stored result. RequestIDs is safe for
// concurrent use.
//
// An id consists of a session, which is a random number, and a sequence number. It also carries the
// session's oldest unfinished sequence number, so that the state machine can forget all results below that
// number.
//
// One slow command can hold back that cleanup. For example, while command 5 is unfinished, the state machine
// must keep the results of 6, 7, 8 and so on. So once maxHeldBack results have piled up, new commands get a
// new session, whose results can be forgotten without waiting for the slow command.
type RequestIDs struct {
	heldBack int // maxHeldBack, except in tests

	mu     sync.Mutex
	newest *idSession
	old    []*idSession // earlier sessions that the state machine cannot forget yet
}

// idSession numbers the commands of a session.
type idSession struct {
	id         uint64
	next       uint64              // the sequence number of the next command
	oldestOpen uint64              // every number below is finished
	finished   map[uint64]struct{} // finished numbers above oldestOpen, which are held back
}

// NewRequestIDs begins a new session.
func NewRequestIDs() *RequestIDs {
	return &RequestIDs{heldBack: maxHeldBack, newest: newIDSession()}
}

func newIDSession() *idSession {
	return &idSession{id: rand.Uint64(), next: 1, oldestOpen: 1, finished: map[uint64]struct{}{}}
}

// Assign gives each command a request id, so that the state machine executes it only once even if
// it is sent again. The caller must call Finish with the same commands later.
func (r *RequestIDs) Assign(commands []*pb.Command) {
	r.mu.Lock()
	defer r.mu.Unlock()

	// If a slow command holds back too many results, further commands get a new session.
	if len(r.newest.finished) >= r.heldBack && len(r.old) < maxOldSessions {
		r.old = append(r.old, r.newest)
		r.newest = newIDSession()
	}

	// The state machine learns that an old session is finished only from another id of that
	// session. So one last command gets such an id before the session is dropped.
	ended := slices.IndexFunc(r.old, (*idSession).isFinished)
	if ended >= 0 && len(commands) > 0 {
		r.old[ended].assign(commands[:1])
		r.old = slices.Delete(r.old, ended, ended+1)
		commands = commands[1:]
	}

	r.newest.assign(commands)
}

// isFinished reports whether all commands of the session are finished.
func (s *idSession) isFinished() bool { return s.oldestOpen == s.next }

// assign gives the commands the next numbers of the session. Each id also tells the state machine
// below which number it may forget the stored results.
func (s *idSession) assign(commands []*pb.Command) {
	for _, cmd := range commands {
		cmd.Request = &pb.RequestID{Session: s.id, Seq: s.next, Answered: s.oldestOpen}
		s.next++
	}
}

// Finish records that the commands will never be sent again. Later ids tell the state machine so,
// and it forgets their results.
func (r *RequestIDs) Finish(commands []*pb.Command) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, cmd := range commands {
		if s := r.session(cmd.Request.Session); s != nil {
			s.finish(cmd.Request.Seq)
		}
	}
}

// session returns the session with this id, or nil if Assign has dropped it.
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

// finish marks a sequence number as finished, and advances oldestOpen to the oldest unfinished number. For
// example, if oldestOpen is 5, 6 is finished and 7 is not, finish(5) advances oldestOpen to 7. Later ids
// carry oldestOpen to the state machine, which then forgets the results below 7.
func (s *idSession) finish(seq uint64) {
	s.finished[seq] = struct{}{}
	for {
		if _, ok := s.finished[s.oldestOpen]; !ok {
			return
		}
		delete(s.finished, s.oldestOpen)
		s.oldestOpen++
	}
}
