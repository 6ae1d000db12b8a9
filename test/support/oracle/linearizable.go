package oracle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// Linearizable checks with Porcupine that the requests for each link are linearizable (P6, P10).
// That is, one order of them must explain every answer. The order must agree with the times of the
// calls and returns, and with the log indexes that are known. A refused request must have no effect.
//
// LocalReads checks local reads, which may be stale. But a local "not found" also counts here,
// because a node only gives it after a linearizable read, or for a link that is deleted for good.
func Linearizable(h *History, r Rules) []Violation {
	var found []Violation
	parts := partitions(h, r)
	for _, key := range slices.Sorted(maps.Keys(parts)) {
		model, ops := r.model(key), parts[key]
		result := porcupine.CheckOperationsTimeout(model, ops, cmp.Or(r.Budget, time.Minute))
		if result != porcupine.Ok {
			found = append(found, Violation{"linearizable", explain(key, result, ops)})
		}
	}
	return found
}

// model is keyState for Porcupine.
func (r Rules) model(key string) porcupine.Model {
	isKey := r.isKey(key)
	return porcupine.Model{
		Init: func() any { return keyState{} },
		Step: func(state, input, _ any) (bool, any) {
			ok, next := state.(keyState).apply(input.(step), isKey)
			return ok, next
		},
	}
}

// partitions are the requests about each name; names that were only taken, once,
// are left out.
func partitions(h *History, r Rules) map[string][]porcupine.Operation {
	all := effects(h.Ops(), r)
	parts := map[string][]*effect{}
	for _, e := range all {
		if e.Kind != Take && e.Kind != Recover && e.Limits == "" {
			for _, key := range e.names() {
				parts[key] = nil
			}
		}
	}
	var backups, recoveries []*effect // and restores: they are about all names
	for _, e := range all {
		if e.Kind == Restore || e.Kind == Backup && e.Outcome == OK {
			backups = append(backups, e)
		} else if e.Kind == Recover && !e.Standalone {
			recoveries = append(recoveries, e)
		} else if e.counts() {
			for _, key := range e.names() {
				if part, ok := parts[key]; ok {
					parts[key] = append(part, e)
				}
			}
		}
	}
	steps := map[string][]porcupine.Operation{}
	for key, part := range parts {
		for _, e := range recoveries {
			part = append(part, e.about(key))
		}
		steps[key] = r.operations(append(part, backups...))
	}
	return steps
}

func (r Rules) operations(part []*effect) []porcupine.Operation {
	logIndex := func(e *effect) uint64 {
		if e.Kind == Backup {
			return 2*e.Index + 1
		}
		return 2 * e.Index
	}
	var indexes []uint64
	for _, e := range part {
		if e.Index != 0 {
			indexes = append(indexes, logIndex(e))
		}
	}
	slices.Sort(indexes)
	ops := make([]porcupine.Operation, len(part))
	for i, e := range part {
		s := step{effect: e, quarantine: r.Quarantine}
		s.lower, _ = slices.BinarySearch(indexes, logIndex(e)) // commands of one entry share their index
		ops[i] = porcupine.Operation{ClientId: e.Client, Input: s, Call: e.from, Return: e.to}
	}
	return ops
}

// counts: Linearizable judges the request.
func (e *effect) counts() bool {
	switch e.Kind {
	case Get, Redirect:
		local := e.Kind == Redirect || e.Level == LevelLocal
		return e.Outcome == Refused || e.Outcome == OK && !local
	}
	return true
}

func explain(key string, result porcupine.CheckResult, ops []porcupine.Operation) string {
	const most = 40
	var text strings.Builder
	if result == porcupine.Unknown {
		fmt.Fprintf(&text, "%s: undecided, too many orders of %d requests", key, len(ops))
	} else {
		fmt.Fprintf(&text, "%s: no order of these %d requests explains their answers", key, len(ops))
	}
	for i, op := range ops {
		if i == most {
			text.WriteString("\n  ...")
			break
		}
		fmt.Fprintf(&text, "\n  %v", op.Input.(step).Op)
	}
	return text.String()
}
