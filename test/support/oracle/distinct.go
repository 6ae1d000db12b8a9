package oracle

import (
	"fmt"
	"iter"
	"time"
)

// DistinctKeys sees that no name was given twice (P1, P4), neither as a key of a
// Take nor as the generated key or the alias of a link, over the whole run. The
// tries under one Idempotency-Key are one giving, which dates from the start of the
// last one that succeeded. A key may come again only when it was returned since, or
// perhaps was, and has rested. The keys of a standalone key space only have to differ
// from each other.
func DistinctKeys(h *History, r Rules) []Violation {
	var found []Violation
	report := func(format string, args ...any) {
		found = append(found, Violation{"distinct keys", fmt.Sprintf(format, args...)})
	}
	given := map[spaceKey]*effect{}
	again := map[spaceKey][]*effect{} // in the order of their calls
	for _, e := range effects(h.Ops(), r) {
		if e.Outcome != OK || e.Kind != Take && e.Kind != Recover && (e.Kind != Create || e.TakenKey != "") {
			continue
		}
		if e.Kind == Take && len(e.GotKeys) != e.Count {
			report("%d keys for %v", len(e.GotKeys), e)
		}
		if e.generated() && e.GotKey == "" {
			report("no key for %v", e)
		}
		for _, text := range e.keys() {
			key := spaceKey{key: text}
			if e.Standalone {
				key.space = e.Keyspace
			}

			if first := given[key]; first == nil {
				given[key] = e
			} else if len(again[key]) == 0 {
				again[key] = []*effect{first, e}
			} else {
				again[key] = append(again[key], e)
			}
		}
	}
	if len(again) == 0 {
		return found
	}
	returned := returns(h.Ops())
	for key, givings := range again {
		for i, second := range givings[1:] {
			first := givings[i]
			if !rested(returned[key.key], first.Op, second.Op, r.Quarantine) {
				report("%s was given twice: %v, and %v", key.key, first, second)
			} else if last := first.lastSuccess(); returnBefore(last, first.GotReceipt, returned[key.key]) != nil {
				report("%s was given twice, because it was replayed after its return: %v, and %v", key.key, last, second)
			}
		}
	}
	return found
}

// spaceKey is a key of a key space.
type spaceKey struct{ space, key string }

// DistinctSequences sees that no standalone key space issues the sequence of another key space. Two of one form may
// share keys by chance, but practically never three in a row.
func DistinctSequences(h *History, _ Rules) []Violation {
	ops := h.Ops()
	taken := map[[3]string]*Op{}
	for i := range ops {
		if op := &ops[i]; op.Standalone {
			for row := range op.triples() {
				taken[row] = op
			}
		}
	}

	var found []Violation
	for i := range ops {
		op := &ops[i]
		for row := range op.triples() {
			if other := taken[row]; other != nil && other.space() != op.space() {
				text := fmt.Sprintf("two key spaces have issued the same sequence %v: %v, and %v", row, op, other)
				found = append(found, Violation{"distinct keys", text})
				break
			}
		}
	}
	return found
}

// triples yields each three keys in a row that a Take has received.
func (o *Op) triples() iter.Seq[[3]string] {
	return func(yield func([3]string) bool) {
		for keys := o.GotKeys; o.Kind == Take && len(keys) >= 3; keys = keys[1:] {
			if !yield([3]string(keys)) {
				return
			}
		}
	}
}

// returns are the returns of each key that happened, or may have.
func returns(ops []Op) map[string][]*Op {
	all := map[string][]*Op{}
	for i := range ops {
		if op := &ops[i]; op.Kind == Return && op.Outcome != Refused {
			for _, key := range op.Keys {
				all[key] = append(all[key], op)
			}
		}
	}
	return all
}

// returnBefore finds the return with this receipt that was acknowledged before op began, or nil.
func returnBefore(op *Op, receipt string, returned []*Op) *Op {
	began, _ := op.span()
	for _, back := range returned {
		if _, ended := back.span(); back.Outcome == OK && back.Receipt == receipt && ended < began {
			return back
		}
	}
	return nil
}

// rested: the first giving was returned, and its quarantine over before the second.
func rested(returned []*Op, first, second *Op, quarantine time.Duration) bool {
	for _, op := range returned {
		if op.Receipt == first.GotReceipt && op.Call+quarantine <= second.Return {
			return true
		}
	}
	return false
}
