package oracle

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/fsm"
)

// Counters are what a node says of a key space, with the names of the HTTP API.
type Counters struct {
	Node, Name string
	Size       uint64

	Issued, Left, Returned, Lost, Burned, Excluded, Blocked, Aliases uint64 // these add up to Size

	Buffered uint64 // a part of Left
}

// SumFault says how the counters fail to add up to the size, or returns "".
func (c Counters) SumFault() string {
	rest := c.Size
	for _, n := range []uint64{c.Issued, c.Left, c.Returned, c.Lost, c.Burned, c.Excluded, c.Blocked, c.Aliases} {
		if n > rest { // a sum would hide a count that has wrapped around
			return "the counters add up to more than the size"
		}
		rest -= n
	}

	if rest > 0 {
		return fmt.Sprintf("the counters add up to %d less than the size", rest)
	}
	return ""
}

// IssuedFault says why Issued cannot be true, or returns "". Callers are known to have held keys, and may have up to
// doubtful more. Keys that a leader handed out just before it died count as lost instead.
func (c Counters) IssuedFault(held, doubtful uint64) string {
	switch {
	case c.Issued > held+doubtful:
		return fmt.Sprintf("too many keys count as issued: callers have %d, and perhaps %d more", held, doubtful)
	case c.Issued+c.Lost < held:
		return fmt.Sprintf("too few keys count as issued or lost: callers have %d", held)
	}
	return ""
}

// counters compares what the nodes say of a key space with the keys that callers have received and returned (P14).
func (m *matching) counters(a *account, h *History, rules Rules) {
	if len(rules.Counters) == 0 {
		return
	}

	held, returned := m.held(a.name, h)
	doubtful := a.doubtful + a.unanswered + a.unused + a.forgotten + rules.Unanswered
	for _, c := range rules.Counters {
		if c.Name != a.name {
			continue
		}

		fault := cmp.Or(c.IssuedFault(held, doubtful), m.grantedFault(a, c, returned), m.excludedFault(c, h))
		if fault == "" && c.Aliases > 0 && a.lengths[0].Row.Standalone {
			fault = "aliases have claimed keys of a standalone key space"
		}
		if fault != "" {
			m.found = append(m.found, Violation{"counters", fmt.Sprintf("%s: %+v", fault, c)})
		}
	}
}

// held returns how many keys of a key space callers and links have, and how often a key was returned. The log settles
// the links and returns of unknown outcome.
func (m *matching) held(name string, h *History) (held, returned uint64) {
	givings := map[string]uint64{}
	receipts := map[string]bool{}
	for _, op := range h.Ops() {
		if op.Kind == Take && op.Outcome == OK && op.space() == name && !receipts[op.GotReceipt] {
			receipts[op.GotReceipt] = true
			for _, key := range op.GotKeys {
				givings[key]++
			}
		}
	}

	returns := map[string]uint64{}
	for _, x := range m.executed {
		link, back := x.command.GetCreateLink(), x.command.GetReturnKeys()
		switch {
		case link.GetGenerated() != nil && !x.result.Found && cmp.Or(link.Keyspace, fsm.DefaultKeyspace) == name:
			givings[x.result.Key]++
		case back != nil && receipts[base64.RawURLEncoding.EncodeToString(back.Receipt)]:
			for _, key := range slices.Compact(slices.Sorted(slices.Values(back.Keys))) {
				returns[key]++
				returned++
			}
		}
	}

	for key, n := range givings {
		if n > returns[key] { // n may be larger by two: after a recovery, a replay has another receipt
			held++
		}
	}
	return held, returned
}

// grantedFault says how the counters differ from the grants in the log, or returns "". Each granted key is issued, lost or
// buffered until it is released or returned. So however many keys are lost, no other key can hide among the issued ones.
func (m *matching) grantedFault(a *account, c Counters, returned uint64) string {
	var granted uint64
	for _, x := range m.moves[a.name] {
		for _, g := range x.grants {
			if x.released {
				granted -= g.Count
			} else {
				granted += g.Count
			}
		}
	}
	granted -= returned

	var buffered uint64 // the buffers of earlier terms are gone
	if row := a.lengths[0].Row; row.BufferTerm == m.term {
		buffered = row.Buffered
	}

	switch counted := c.Issued + c.Lost; {
	case counted+c.Buffered > granted:
		return fmt.Sprintf("more keys count as issued, lost or buffered than the %d that leases have granted", granted)
	case counted+buffered < granted:
		return fmt.Sprintf("%d granted keys are neither issued, lost nor in the leader's buffer", granted-counted-buffered)
	}
	return ""
}

// excludedFault says why Excluded cannot be true, or returns "". An excluded key counts as that, unless it may have been
// issued or was burned.
func (m *matching) excludedFault(c Counters, h *History) string {
	var added uint64
	maybeIssued := map[string]bool{}
	for _, x := range slices.Concat(m.executed, m.listed) {
		if op := x.command.GetExcludeKeys(); op.GetKeyspace() == c.Name && !op.DryRun {
			added += x.result.Excluded.Added
			for _, i := range x.result.Excluded.MaybeIssued {
				maybeIssued[op.Keys[i]] = true
			}
		}
	}

	burned := slices.ContainsFunc(h.Ops(), func(op Op) bool { return op.Kind == Restore || op.Kind == Recover })
	if c.Excluded > added || !burned && c.Excluded+uint64(len(maybeIssued)) < added {
		return fmt.Sprintf("%d keys were excluded, of which %d may have been issued", added, len(maybeIssued))
	}
	return ""
}
