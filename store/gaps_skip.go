package store

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2"
)

// skipper moves an iterator past the known gaps of a table, and reports new ones.
type skipper struct {
	it    *pebble.Iterator
	known gaps
	found func(gap)
	steps int // over rows, dead or alive
}

// scan calls fn with the rows [from, to), which are the bounds of the iterator, until fn
// returns false.
func (s *skipper) scan(from, to []byte, fn func(key, value []byte) bool) error {
	var at []byte
	for ok := s.first(from, to, false); ok; ok = s.first(at, to, true) {
		value, err := s.it.ValueAndErr()
		if err != nil || !fn(s.it.Key()[1:], value) {
			return err
		}
		at = append(append(at[:0], s.it.Key()...), 0)
	}
	return s.it.Error()
}

// first moves to the first row in [from, to). The range ends at the iterator's upper bound. If adjacent is set, the
// iterator is on the key just before the range.
func (s *skipper) first(from, to []byte, adjacent bool) bool {
	s.it.ResetStats()
	ahead, state := s.known.after(from), pebble.IterAtLimit
	limit := func() []byte {
		if len(ahead) == 0 {
			return nil
		}
		return ahead[0].from
	}

	switch {
	case len(ahead) > 0 && bytes.Compare(limit(), from) <= 0:
	case adjacent:
		state = s.it.NextWithLimit(limit())
	default:
		state = s.it.SeekGEWithLimit(from, limit())
	}

	skipped := state == pebble.IterAtLimit
	for state == pebble.IterAtLimit {
		end := ahead[0].to
		ahead = ahead[1:]
		state = s.it.SeekGEWithLimit(end, limit())
	}

	// A caller that finds no row at the start of a table is polling a queue. A gap spares it
	// the iterator.
	polled := state != pebble.IterValid && len(from) == 1 && len(to) > 1
	if state == pebble.IterValid {
		to = s.it.Key()
	}
	if dead := s.countSteps(); dead >= minGapRows || skipped || polled {
		s.report(from, to, dead)
	}
	return state == pebble.IterValid
}

// last moves to the last row in [from, to). The range starts at the iterator's lower bound.
func (s *skipper) last(from, to []byte) bool {
	s.it.ResetStats()
	behind, state := s.known.before(to), pebble.IterAtLimit
	limit := func() []byte {
		if len(behind) == 0 {
			return nil
		}
		return behind[len(behind)-1].to
	}
	if bytes.Compare(limit(), to) < 0 {
		state = s.it.SeekLTWithLimit(to, limit())
	}

	skipped := state == pebble.IterAtLimit
	for state == pebble.IterAtLimit {
		start := behind[len(behind)-1].from
		behind = behind[:len(behind)-1]
		state = s.it.SeekLTWithLimit(start, limit())
	}

	if dead := s.countSteps(); dead >= minGapRows || skipped {
		if state == pebble.IterValid {
			from = successor(s.it.Key())
		}
		s.report(from, to, dead)
	}
	return state == pebble.IterValid
}

// countSteps returns the number of rows that the last move stepped over.
func (s *skipper) countSteps() int {
	stats := s.it.Stats()
	steps := stats.ForwardStepCount[pebble.InternalIterCall] + stats.ReverseStepCount[pebble.InternalIterCall]
	s.steps += steps
	return steps
}

// report passes on a range without rows, unless it is known.
func (s *skipper) report(from, to []byte, dead int) {
	if bytes.Compare(from, to) < 0 && s.it.Error() == nil && !s.known.covers(from, to) {
		s.found(gap{from: bytes.Clone(from), to: bytes.Clone(to), dead: dead})
	}
}
