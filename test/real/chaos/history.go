package chaos

import (
	"errors"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// rules allow no key to come twice, not even a returned one: the quarantine is longer than a run.
var rules = oracle.Rules{Quarantine: fsm.Quarantine, Kept: fsm.IdempotencyKept}

// history is what all clients have asked and seen. A call of the client library is one request, however
// often the library retries it.
type history struct {
	oracle.History
	began time.Time
}

// record adds a request that has just ended with err, and returns it with its outcome.
func (h *history) record(op oracle.Op, began time.Time, err error) oracle.Op {
	op.Call, op.Return, op.Outcome = began.Sub(h.began), time.Since(h.began), classify(err)
	if problem := (*client.Error)(nil); errors.As(err, &problem) {
		op.Code = problem.Code
	}
	h.Record(op)
	return op
}

// counts returns how many keys of the key space, and how many links, clients have received.
func (h *history) counts() (keys, links int) {
	given, made := map[string]bool{}, map[string]bool{}
	for _, op := range h.Ops() {
		for _, key := range op.GotKeys {
			given[key] = true
		}
		if op.GotKey == "" {
			continue
		}
		made[op.GotKey] = true
		if !strings.Contains(op.GotKey, "-") { // otherwise, it is an alias that is not a key of the key space
			given[op.GotKey] = true
		}
	}
	return len(given), len(made)
}

// judgeHistory runs the oracles that need only the history. The clients must have stopped.
func (r *run) judgeHistory() {
	for name, see := range map[string]func(*oracle.History, oracle.Rules) []oracle.Violation{
		"distinct keys": oracle.DistinctKeys, "idempotent": oracle.Idempotent,
		"linearizable": oracle.Linearizable, "local reads": oracle.LocalReads,
	} {
		r.accept(see(&r.history.History, rules))
		r.checked(name, len(r.history.Ops()))
	}
}
