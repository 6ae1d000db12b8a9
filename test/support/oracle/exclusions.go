package oracle

import (
	"fmt"
	"slices"
)

// exclusions sees that no excluded key is issued (P1). Of each key that an acknowledged exclusion has named:
//
//   - No request that began afterwards receives it. A replay may, if its answer is older than the exclusion. So may a
//     Take that a deposed leader serves from its old buffer.
//   - If any request receives it, then the exclusion lists it in maybe_issued, unless it was returned and had rested.
//
// An exclusion that a recovery has lost promises nothing from then on: Survived gives it an unknown outcome.
func (m *matching) exclusions(h *History, rules Rules) {
	ops := h.Ops()
	excluded := map[spaceKey][]*Op{}
	for i := range ops {
		if x := &ops[i]; x.Kind == Exclude && x.Outcome == OK && !x.DryRun {
			for _, key := range x.Keys {
				excluded[spaceKey{x.space(), key}] = append(excluded[spaceKey{x.space(), key}], x)
			}
		}
	}

	returned := returns(ops)
	for i := range ops {
		op := &ops[i]
		for _, key := range op.received() {
			for _, x := range excluded[spaceKey{op.space(), key}] {
				if m.isTooLate(op, x, key, rules) {
					m.reportExcluded("%s was issued after its exclusion: %v, and %v", key, x, op)
				}

				known := slices.Contains(x.GotKeys, key) || rested(returned[key], op, x, rules.Quarantine)
				if !known && !m.excludedBeforeRecovery(op, key) {
					m.reportExcluded("%s was issued, and is not in maybe_issued: %v, and %v", key, x, op)
				}
			}
		}
	}
}

func (m *matching) reportExcluded(format string, args ...any) {
	m.found = append(m.found, Violation{"excluded keys", fmt.Sprintf(format, args...)})
}

// isTooLate reports whether a request must not receive a key that x has excluded.
func (m *matching) isTooLate(op, x *Op, key string, rules Rules) bool {
	began, _ := op.span()
	_, acknowledged := x.span()
	switch {
	case began <= acknowledged:
		return false
	case op.Kind == Recover: // its keys were given earlier, and judged with the log that was lost
		return false
	case op.Replayed:
		return op.Index > x.Index
	case op.Kind == Take && op.Idempotency == "": // all others need the log, which a deposed leader cannot write
		return !m.fromDeposedLeader(op.space(), key, x, rules.Issued)
	}
	return true
}

// fromDeposedLeader reports whether a node has handed out the key although it no longer led when x was committed.
func (m *matching) fromDeposedLeader(space, key string, x *Op, issued []Handout) bool {
	at := slices.IndexFunc(m.executed, func(e executed) bool { return e.index == x.Index })
	if at < 0 {
		return false
	}

	term := m.executed[at].result.Term
	_, of, pos := locate(m.Model.Lengths(space), key)
	for _, out := range slices.Backward(issued) {
		g := out.Keys
		if out.Keyspace == space && g.Space == of && g.From <= pos && pos < g.From+g.Count {
			// A node stores the new term a moment before it closes its buffers.
			return out.Term < term || m.leaders[out.Term] != out.Node
		}
	}
	return false
}

// excludedBeforeRecovery reports whether op is a recovery whose survivor had an exclusion of the key. If only the survivor
// had that entry, the lost nodes were free to issue the key. The log then says for ever that it was never issued.
func (m *matching) excludedBeforeRecovery(op *Op, key string) bool {
	return op.Kind == Recover && slices.ContainsFunc(m.executed, func(e executed) bool {
		command := e.command.GetExcludeKeys()
		return e.index < op.Index && command.GetKeyspace() == op.space() && !command.DryRun && slices.Contains(command.Keys, key)
	})
}
