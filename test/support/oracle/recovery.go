package oracle

import (
	"slices"
	"time"
)

// Recovery is the moment at which a cluster that had lost its majority went on with one
// survivor. What only the others had is lost, and may be only then.
type Recovery struct {
	At           time.Duration // since the run's begin
	Began, Ended uint64        // History.Tick; who asked before, asked the cluster that was lost
	Shared       uint64        // log index up to which the survivor had what the lost cluster had committed
	Last         uint64        // the survivor's last one
	Index        uint64        // of the recovery in the log
}

// Before is what the clients of the lost cluster saw.
func (r Recovery) Before(h *History) *History {
	before := &History{}
	for _, op := range h.Ops() {
		if op.Began < r.Began {
			before.Record(op)
		}
	}
	return before
}

// Survived is the history for the log that a recovery went on with, which r has replayed.
// Of the requests before, it has the changes that are in that log, and no reads. A change
// that is not may have been made again: it counts as unknown. Its keys are given all the same.
func (r *Replayed) Survived(h *History, at Recovery) *History {
	s := &survival{History: &History{}, shared: at.Shared, executed: map[string][]executed{}, taken: map[loggedTake]bool{}}
	s.held = stillLeased(r.moves, at.Last)
	s.locate = func(key string) (uint32, uint64, bool) {
		space, of, pos := locate(r.Model.Lengths(""), key)
		return of, pos, space != nil
	}
	for _, x := range r.executed {
		if x.index <= at.Last {
			sig := signature(x.command)
			s.executed[sig] = append(s.executed[sig], x)
		}
	}
	for _, op := range h.Ops() {
		if op.Began >= at.Began {
			s.Record(op)
		} else {
			s.take(op)
		}
	}
	slices.Sort(s.lost)
	s.Record(Op{Kind: Recover, GotKeys: slices.Compact(s.lost), Index: at.Index, Call: at.At, Return: at.At, Began: at.Began, Ended: at.Ended})
	return s.History
}

// survival sorts the requests from before a recovery.
type survival struct {
	*History
	shared   uint64
	executed map[string][]executed
	held     holdings
	locate   func(key string) (space uint32, pos uint64, ok bool)
	lost     []string // keys that were given, and of which the log does not know
	taken    map[loggedTake]bool
}

// loggedTake identifies a Take under an Idempotency-Key, together with its replays.
type loggedTake struct {
	idempotency string
	index       uint64
}

func (s *survival) take(op Op) {
	there := op.Outcome == OK && (op.Index != 0 && op.Index <= s.shared ||
		slices.ContainsFunc(s.executed[op.signature()], func(x executed) bool { return x.answers(&op) }))
	switch {
	case op.Kind == Get, op.Kind == Redirect, op.Kind == Backup:
		return
	case there, op.Kind == Recover:
		s.Record(op)
		return
	case op.Kind == Take && op.Outcome == OK:
		s.keys(op)
		if op.Idempotency == "" {
			return
		}
	case op.generated() && op.Outcome == OK:
		s.lost = append(s.lost, op.GotKey)
	}
	op.Outcome, op.Code, op.Status, op.Replayed, op.Index, op.UpTo = Unknown, "", 0, false, 0, 0
	op.GotKeys, op.GotReceipt, op.GotKey, op.GotURL = nil, "", "", ""
	s.Record(op)
}

// keys records those of a Take that were leased in the survivor's log: they may still be
// bound to links.
func (s *survival) keys(op Op) {
	var kept []string
	for _, key := range op.GotKeys {
		space, pos, ok := s.locate(key)
		if at := s.held.at(space, pos); ok && at < len(s.held) && s.held[at].space == space && s.held[at].from <= pos {
			kept = append(kept, key)
		} else {
			s.lost = append(s.lost, key)
		}
	}
	// The record has no Idempotency-Key, so that of a replay would look like a second Take.
	if id := (loggedTake{op.Idempotency, op.Index}); len(kept) > 0 && !s.taken[id] {
		s.taken[id] = op.Idempotency != ""
		op.Count, op.GotKeys, op.Idempotency, op.Replayed, op.Index = len(kept), kept, "", false, 0
		s.Record(op)
	}
}

// about is the recovery for one name: with it, if its key was lost.
func (e *effect) about(key string) *effect {
	op := *e.Op
	op.GotKeys = nil
	if _, lost := slices.BinarySearch(e.GotKeys, key); lost {
		op.GotKeys = []string{key}
	}
	return &effect{Op: &op, from: e.from, to: e.to}
}
