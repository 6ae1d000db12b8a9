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
	direct   bool // for one caller, not for the buffer
	released bool
	grants   []*pb.Grant
}

// held is a run of positions of one lease.
type held struct {
	space    uint32 // as in grants
	from, to uint64
	term     uint64
	direct   bool
	left     uint64 // that nobody was given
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
			rest = append(rest, held{x.space, from, to, x.term, x.direct, to - from})
		}
	}
	for ; last < len(h) && h[last].space == g.Space && h[last].from < g.From+g.Count; last++ {
		part(h[last], h[last].from, g.From)
		part(h[last], g.From+g.Count, h[last].to)
	}
	return slices.Replace(h, first, last, rest...)
}

func (h holdings) give(space uint32, pos uint64) {
	if at := h.at(space, pos); at < len(h) && h[at].space == space && h[at].from <= pos {
		h[at].left--
	}
}

// accounts sees that each key of the default key space that was ever leased went to a
// caller, or counts as lost or as in the leader's buffer; and that no term lost more than
// its leader's buffer can hold, and one large Take (P7). Keys that were leased for one
// caller are in no buffer: if the answer is lost on its way, the front end asks again. So it
// does for keys of the buffer, and counts them (rules.Unanswered).
func (m *matching) accounts(h *History, rules Rules) {
	lengths := m.Model.Lengths("")
	if len(lengths) == 0 || m.first != 0 || len(lengths[0].Row.Blocklist) > 0 {
		return // blocked keys are leased, too, and nobody gets them
	}
	leased := stillLeased(m.moves, math.MaxUint64)
	given := map[string]bool{}
	give := func(key string) {
		if space, of, pos := locate(lengths, key); space != nil && !given[key] {
			given[key] = true
			leased.give(of, pos)
		}
	}
	var doubtful, largest uint64 // keys of those who may have been given some
	for _, tries := range requests(h.Ops(), rules) {
		op := bestOf(tries)
		if op.Kind != Take && op.Kind != Recover || op.space() != fsm.DefaultKeyspace {
			continue
		}
		largest = max(largest, uint64(op.Count))
		if op.Outcome == Unknown {
			doubtful += uint64(op.Count)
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
	terms := map[uint64]uint64{}
	for _, x := range leased {
		if x.direct && x.left == x.to-x.from {
			unanswered += x.left
		}
		left += x.left
		terms[x.term] += x.left
	}
	if row := lengths[0].Row; left > row.Lost+row.Buffered+doubtful+unanswered+rules.Unanswered {
		m.report("%d keys were leased and went to nobody; %d count as lost, %d as in the buffer, %d were for callers whose answer was lost, %d may be with callers who were not answered, and %d were requested by nodes that got no answer",
			left, row.Lost, row.Buffered, unanswered, doubtful, rules.Unanswered)
	}
	most, excused := rules.Buffer+largest+doubtful, rules.Unanswered // an unanswered key excuses one term only
	for _, term := range slices.Sorted(maps.Keys(terms)) {
		if rules.Buffer == 0 || terms[term] <= most {
			continue
		}
		if terms[term]-most > excused {
			m.report("in term %d %d keys were leased and went to nobody; a leader may lose %d, and %d more in answers to other nodes",
				term, terms[term], most, excused)
		}
		excused -= min(excused, terms[term]-most)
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
				all = slices.Insert(all, all.at(g.Space, g.From), held{g.Space, g.From, g.From + g.Count, move.term, move.direct, g.Count})
			}
		}
	}
	return all
}
