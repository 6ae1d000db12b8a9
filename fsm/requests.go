package fsm

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// How long results are kept, by the machine's clock, and how many.
const (
	// SessionIdle is how long the session of a front end is kept after its last command. It must be much
	// longer than the deadline of any request.
	SessionIdle = 10 * time.Minute
	// MaxSessionResults limits the results kept for one session.
	MaxSessionResults = 200_000
)

// session holds the row of a front end's session, and the answers that the front end
// has not yet acknowledged.
type session struct {
	id      uint64
	row     *pb.Session
	answers map[uint64]kept
	fresh   []*answersRow // rows that the current entry adds
	dirty   bool          // the current entry changed row
}

// kept is an answer that can be repeated.
type kept struct {
	row    *answersRow
	key    string     // key of a created link; repeat rebuilds the rest of the answer
	result *pb.Result // the answer to any other command
}

// answersRow describes a row of the requests table: all or some of the answers that one
// entry gave to one session.
type answersRow struct {
	index, term uint64
	part        byte
	time        int64
	left        int // number of answers still kept; the row is deleted with the last one

	// Only used until the row is written.
	seqs  []uint64
	bytes int // approximate size of the answers
	fresh bool
}

// maxAnswersRow limits the size of a row of the requests table. Only a single large answer can exceed it.
const maxAnswersRow = 4 << 20

func (r *answersRow) key(session uint64) []byte {
	key := requestKey(session, r.index)
	if r.part > 0 {
		key = append(key, r.part)
	}
	return key
}

func newSession(id uint64, row *pb.Session) *session {
	return &session{id: id, row: row, answers: map[uint64]kept{}}
}

func (m *Machine) loadSessions() error {
	m.sessions = map[uint64]*session{}
	err := schema.ScanRows(m.db, store.Sessions, func(key []byte, row *pb.Session) error {
		id := binary.BigEndian.Uint64(key)
		m.sessions[id] = newSession(id, row)
		return nil
	})
	if err != nil {
		return err
	}
	return schema.ScanRows(m.db, store.Requests, func(key []byte, row *pb.Answers) error {
		s := m.sessions[binary.BigEndian.Uint64(key)]
		if s == nil {
			return nil
		}
		return eachAnswer(key, row, func(seq uint64, k kept) {
			if seq >= s.row.Answered {
				s.answers[seq] = k
				k.row.left++
			}
		})
	})
}

// applyOnce applies cmd, unless it has been applied before: then it returns the answer given then.
func (m *Machine) applyOnce(cmd *pb.Command) (*pb.Result, error) {
	id := cmd.Request
	if id == nil {
		return m.applyIdempotent(cmd)
	}
	s := m.session(id)
	m.forgetAnswered(s, id.Answered)
	if id.Seq < s.row.Answered {
		// A late copy: the front end has received the answer or has given up.
		return refusal.New(pb.Code_OUTCOME_UNKNOWN, "request %x-%d was closed by its sender", id.Session, id.Seq), nil
	}
	if k, ok := s.answers[id.Seq]; ok {
		return k.repeat(cmd), nil
	}
	if len(s.answers) >= MaxSessionResults {
		return m.stamped(refusal.New(pb.Code_TOO_MANY_RECORDS, "session %x has %d unanswered requests", id.Session, len(s.answers))), nil
	}
	result, err := m.applyIdempotent(cmd)
	if err != nil {
		return nil, err
	}
	if !transient(result) {
		m.keep(s, id.Seq, cmd, result)
	}
	return result, nil
}

// keep stores an answer of the current entry.
func (m *Machine) keep(s *session, seq uint64, cmd *pb.Command, result *pb.Result) {
	k := kept{result: result}
	size := 16
	if result.Index == m.tx.Index && !result.Replayed && created(cmd, result) {
		k.key, k.result = result.Key, nil
	} else {
		size += proto.Size(result)
	}
	last := len(s.fresh) - 1
	if last < 0 || s.fresh[last].bytes+size > maxAnswersRow || s.fresh[last].time != m.tx.State.Clock { // SetClock has changed the clock within the entry
		last++
		s.fresh = append(s.fresh, &answersRow{
			index: m.tx.Index, term: m.tx.Term, part: byte(last), time: m.tx.State.Clock, fresh: true})
		m.changed(s)
	}
	k.row = s.fresh[last]
	k.row.seqs = append(k.row.seqs, seq)
	k.row.bytes += size
	k.row.left++
	s.answers[seq] = k
}

// created reports whether the result is a link that was created from the command.
func created(cmd *pb.Command, result *pb.Result) bool {
	return result.Code == pb.Code_OK && result.Link != nil && !result.Found && cmd.GetCreateLink() != nil
}

// repeat returns the answer for a retry of the command.
func (k kept) repeat(cmd *pb.Command) *pb.Result {
	if k.result != nil {
		return k.result
	}
	return recreated(cmd, &pb.Result{Index: k.row.index, Term: k.row.term, Key: k.key}, k.row.time)
}

// recreated adds the link to the answer of a command that created it at the given time.
func recreated(cmd *pb.Command, result *pb.Result, time int64) *pb.Result {
	if op := cmd.GetCreateLink(); op.GetLink() != nil {
		result.Link = schema.CreatedLink(op, time)
	}
	return result
}

// writeAnswers writes the answers that the current entry gave to the session.
func (m *Machine) writeAnswers(s *session) {
	for _, of := range s.fresh {
		if of.left > 0 {
			m.writeRow(s, of)
		}
		of.seqs, of.fresh = nil, false
	}
	s.fresh = s.fresh[:0]
}

// writeRow writes one row of answers.
func (m *Machine) writeRow(s *session, of *answersRow) {
	answers := make([]pb.Answer, of.left)
	row := &pb.Answers{Term: of.term, Time: of.time, Answers: make([]*pb.Answer, 0, of.left)}
	for _, seq := range of.seqs {
		k, ok := s.answers[seq]
		if !ok {
			continue // a later command of the entry has deleted the answer
		}
		a := &answers[len(row.Answers)]
		if a.Seq, a.Key = seq, k.key; k.result != nil {
			var err error
			if a.Result, err = schema.Marshal(k.result); err != nil { // cannot happen with a decoded command
				m.tx.Fail(fmt.Errorf("table %s: %w", store.Requests, err))
			}
		}
		row.Answers = append(row.Answers, a)
	}
	m.tx.Add(store.Requests, of.key(s.id), row)
}

// transient reports whether the leader may retry the command after fixing the cause of the refusal.
// Such results are not stored.
func transient(r *pb.Result) bool {
	switch r.Code {
	case pb.Code_NOT_ENOUGH_UNUSED, pb.Code_GENERATED_KEY_BOUND, pb.Code_NOT_STAGED, pb.Code_NOT_STOPPED, pb.Code_URLS_NOT_INDEXED, pb.Code_ALIASES_NOT_CLAIMED:
		return true
	}
	return false
}

// session returns the session of a request, creating it if necessary, and updates the
// time when it was last seen.
func (m *Machine) session(id *pb.RequestID) *session {
	s := m.sessions[id.Session]
	if s == nil {
		s = newSession(id.Session, &pb.Session{LastSeen: math.MinInt64})
		m.sessions[id.Session] = s
	}
	if minute := m.minute(); s.row.LastSeen != minute || s.row.IdleSince != 0 {
		s.row.LastSeen, s.row.IdleSince = minute, 0
		m.changed(s)
	}
	return s
}

// changed marks the session's row to be written at the end of the entry.
func (m *Machine) changed(s *session) {
	if !s.dirty {
		s.dirty = true
		m.dirtySessions = append(m.dirtySessions, s)
	}
}

func (m *Machine) minute() int64 {
	return m.tx.State.Clock - m.tx.State.Clock%time.Minute.Milliseconds()
}

// forgetAnswered deletes the answers to all requests below answered.
func (m *Machine) forgetAnswered(s *session, answered uint64) {
	if answered <= s.row.Answered {
		return
	}
	if answered-s.row.Answered <= uint64(2*len(s.answers)+16) {
		for seq := s.row.Answered; seq < answered; seq++ {
			m.forget(s, seq)
		}
	} else { // a gap in the sequence: visit only the stored answers
		for _, seq := range slices.Sorted(maps.Keys(s.answers)) {
			if seq < answered {
				m.forget(s, seq)
			}
		}
	}
	s.row.Answered = answered
	m.changed(s)
}

func (m *Machine) forget(s *session, seq uint64) {
	k, ok := s.answers[seq]
	if !ok {
		return
	}
	delete(s.answers, seq)
	if k.row.left--; k.row.left == 0 && !k.row.fresh {
		m.tx.Batch.Delete(store.Requests, k.row.key(s.id))
	}
}

// sweepSessions removes idle sessions, once a minute by the machine's clock. A session is first marked as
// idle, and removed if it is still idle SessionIdle later.
func (m *Machine) sweepSessions() {
	now := m.minute()
	if m.swept == now {
		return
	}
	m.swept = now
	for _, id := range slices.Sorted(maps.Keys(m.sessions)) {
		s := m.sessions[id]
		switch idle := SessionIdle.Milliseconds(); {
		case s.row.IdleSince != 0 && now-s.row.IdleSince > idle:
			for _, seq := range slices.Sorted(maps.Keys(s.answers)) {
				m.forget(s, seq)
			}
			delete(m.sessions, id)
			m.tx.Batch.Delete(store.Sessions, requestKey(id, 0)[:8])
		case s.row.IdleSince == 0 && now-s.row.LastSeen > idle:
			s.row.IdleSince = now
			m.changed(s)
		}
	}
}

// recall returns the answers to an entry that was already applied, before a restart or as part of a restore.
func (m *Machine) recall(entry *pb.Entry) []*pb.Result {
	results := make([]*pb.Result, len(entry.Commands))
	for i, cmd := range entry.Commands {
		results[i] = refusal.New(pb.Code_OUTCOME_UNKNOWN, "applied before, its answer is gone")
		if s := m.sessions[cmd.Request.GetSession()]; s != nil {
			if k, ok := s.answers[cmd.Request.GetSeq()]; ok {
				results[i] = k.repeat(cmd)
			}
		}
	}
	return results
}

// stamped sets the log position of a result. From here on a refusal is stored, so its text must
// be the same on every node.
func (m *Machine) stamped(r *pb.Result) *pb.Result {
	if r == nil {
		return nil
	}
	r.Index, r.Term = m.tx.Index, m.tx.Term
	if r.Detail != "" && m.tx.Uses(cmdset.FixedTexts) {
		r.Detail = refusal.FixedText(r.Detail)
	}
	return r
}
