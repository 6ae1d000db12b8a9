package oracle

import (
	"maps"
	"math"
	"slices"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// move is a lease, or a release, in the log.
type move struct {
	index    uint64
	term     uint64
	direct   bool   // for one caller, not for the buffer
	asked    string // the signature of that caller's request
	released bool
	grants   []*pb.Grant
}

// held is a run of positions of one lease.
type held struct {
	space    uint32 // as in grants
	from, to uint64
	lease    *move
	left     uint64 // that nobody was given
	issued   uint64 // those of them that the leader has handed out
}

// holdings are sorted, and do not overlap.
type holdings []held

// at is the first that ends after a position.
func (h holdings) at(space uint32, pos uint64) int {
	at, _ := slices.BinarySearchFunc(h, pos, func(x held, pos uint64) int {
		if x.space < space || x.space == space && x.to <= pos {
			return -1
		}
		return 1
	})
	return at
}

func (h holdings) without(g *pb.Grant) holdings {
	first := h.at(g.Space, g.From)
	last := first
	var rest holdings
	part := func(x held, from, to uint64) {
		if from < to {
			rest = append(rest, held{space: x.space, from: from, to: to, lease: x.lease, left: to - from})
		}
	}
	for ; last < len(h) && h[last].space == g.Space && h[last].from < g.From+g.Count; last++ {
		part(h[last], h[last].from, g.From)
		part(h[last], g.From+g.Count, h[last].to)
	}
	return slices.Replace(h, first, last, rest...)
}

// with returns the run with a position, or nil.
func (h holdings) with(p position) *held {
	if at := h.at(p.space, p.at); at < len(h) && h[at].space == p.space && h[at].from <= p.at {
		return &h[at]
	}
	return nil
}

type position struct {
	space uint32 // as in grants
	at    uint64
}

// accounts sees that each key of the default key space that was ever leased went to a
// caller, or counts as lost or as in the leader's buffer. Keys that were leased for one
// caller are in no buffer: if the answer is lost on its way, the front end asks again. So it
// does for keys of the buffer, and counts them (rules.Unanswered).
func (m *matching) accounts(h *History, rules Rules) {
	lengths := m.Model.Lengths("")
	if len(lengths) == 0 || m.first != 0 || len(lengths[0].Row.Blocklist) > 0 {
		return // blocked keys are leased, too, and nobody gets them
	}
	leased := stillLeased(m.moves, math.MaxUint64)
	given := map[position]bool{}
	give := func(key string) {
		if space, of, pos := locate(lengths, key); space != nil && !given[position{of, pos}] {
			given[position{of, pos}] = true
			if x := leased.with(position{of, pos}); x != nil {
				x.left--
			}
		}
	}
	unsure := map[string]bool{}  // signatures of requests that were not answered once
	var doubtful, largest uint64 // keys of those who may have been given some
	var recovered uint64         // the index of the last recovery
	for _, tries := range requests(h.Ops(), rules) {
		op := bestOf(tries)
		if op.Kind != Take && op.Kind != Recover || op.space() != fsm.DefaultKeyspace {
			continue
		}
		if op.Kind == Recover {
			recovered = max(recovered, op.Index)
		}
		largest = max(largest, uint64(op.Count))
		if op.Outcome == Unknown {
			doubtful += uint64(op.Count)
		}
		if op.Idempotency != "" && slices.ContainsFunc(tries, func(op *Op) bool { return op.Outcome == Unknown }) {
			unsure[op.signature()] = true
		}
		for _, key := range op.GotKeys {
			give(key)
		}
	}
	for _, x := range m.executed {
		if op := x.command.GetCreateLink(); op != nil {
			give(x.result.Key)
		}
	}
	var left, unanswered uint64
	for _, x := range leased {
		// If only the survivor of a recovery had the lease, the lost nodes may have given some of its keys to others.
		reissued := x.lease.index < recovered && unsure[x.lease.asked]
		if x.lease.direct && (x.left == x.to-x.from || reissued) {
			unanswered += x.left
		}
		left += x.left
	}
	if row := lengths[0].Row; left > row.Lost+row.Buffered+doubtful+unanswered+rules.Unanswered {
		m.report("%d keys were leased and went to nobody; %d count as lost, %d as in the buffer, %d were for callers whose answer was lost, %d may be with callers who were not answered, and %d were requested by nodes that got no answer",
			left, row.Lost, row.Buffered, unanswered, doubtful, rules.Unanswered)
	}
	if issued := leased.markIssued(rules.Issued, given); issued > doubtful+rules.Unanswered {
		m.report("leaders handed out %d keys that reached nobody; %d may be with callers who were not answered, and %d were requested by nodes that got no answer",
			issued, doubtful, rules.Unanswered)
	}
	if rules.Buffer > 0 {
		m.terms(leased, unsure, rules.Buffer, largest)
	}
}

// markIssued notes which of the keys that nobody was given have left their leader, and returns their number.
func (h holdings) markIssued(issued []*pb.Grant, given map[position]bool) (all uint64) {
	for _, g := range issued {
		for p := (position{g.Space, g.From}); p.at < g.From+g.Count; p.at++ {
			if x := h.with(p); x != nil && x.lease.grants[0].Lease == g.Lease && !given[p] {
				x.issued++
				all++
			}
		}
	}
	return all
}

// terms sees that no term lost more than its leader's buffer can hold, and its last lease, which may have been on
// its way to a large Take (P7). Only keys that are known to have left that leader do not count.
func (m *matching) terms(leased holdings, unsure map[string]bool, buffer, largest uint64) {
	last := map[uint64]uint64{} // the index of each term's last lease
	for _, x := range m.moves {
		if !x.released && !x.direct {
			last[x.term] = x.index
		}
	}
	lost, inFlight := map[uint64]uint64{}, map[uint64]uint64{}
	for _, x := range leased {
		if !unsure[x.lease.asked] {
			lost[x.lease.term] += x.left - x.issued
		}
		if !x.lease.direct && x.lease.index == last[x.lease.term] && x.left-x.issued == x.to-x.from {
			inFlight[x.lease.term] += x.left
		}
	}
	for _, term := range slices.Sorted(maps.Keys(lost)) {
		if most := buffer + min(inFlight[term], largest); lost[term] > most {
			m.report("in term %d %d keys were leased and never handed out; a leader may lose %d", term, lost[term], most)
		}
	}
}

// stillLeased are the positions that the log moved to used_keys for callers, or for a
// buffer, and not back, up to an index.
func stillLeased(moves []move, last uint64) (all holdings) {
	for _, move := range moves {
		if move.index > last {
			break
		}
		for _, g := range move.grants {
			all = all.without(g)
			if !move.released {
				all = slices.Insert(all, all.at(g.Space, g.From), held{space: g.Space, from: g.From, to: g.From + g.Count, lease: &move, left: g.Count})
			}
		}
	}
	return all
}
