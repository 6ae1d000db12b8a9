package chaos

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

const oracleReply = "answers make sense"

// hastyKind marks requests that do not wait for an election. They may fail at any time.
const hastyKind = "hasty change"

// ask sends a request and records it. send notes in op what a successful response contains.
func (w *worker) ask(kind string, op oracle.Op, send func(op *oracle.Op) error, expected ...string) oracle.Op {
	process, began := w.process(), time.Now()
	err := send(&op)
	// To the oracles, all workers of a process are one client: each must see what the others have changed.
	op.Node = w.process()
	op.Behind = w.node == nil || op.Node != process
	w.judgeAnswer(kind, began, err, expected...)
	return w.history.record(op, began, err)
}

// askTwice sends a request twice with the same Idempotency-Key. It returns the first success, if there is one.
func (w *worker) askTwice(kind string, op oracle.Op, send func(op *oracle.Op) error) oracle.Op {
	op.Idempotency = w.unique()
	first := w.ask(kind, op, func(op *oracle.Op) error {
		err := send(op)
		op.Replayed = false // if it is a replay, then of a try within this call
		return err
	})
	if again := w.ask(kind, op, send); first.Outcome != oracle.OK {
		return again
	}
	return first
}

// judgeAnswer counts a request. An error that is neither expected nor explained by a fault is a violation.
func (w *worker) judgeAnswer(kind string, began time.Time, err error, expected ...string) {
	t := trouble{node: w.node, kind: kind, began: began, ended: time.Now(), err: err}
	var answer *client.Error
	switch {
	case err == nil:
	case errors.As(err, &answer) && slices.Contains(expected, answer.Code):
		t.err = nil
	case !inTrouble(err):
		w.violatef(oracleReply, "%s", t)
	case kind == hastyKind:
		t.err = nil
	}
	w.note(classify(err), t)
	w.checked(oracleReply, 1)
}

// classify returns what an error tells a client about the effect of its request.
func classify(err error) oracle.Outcome {
	switch {
	case err == nil:
		return oracle.OK
	case errors.Is(err, client.ErrOutcomeUnknown):
		return oracle.Unknown
	}
	return oracle.Refused
}

// inTrouble reports whether clients must tolerate this error while nodes are down, frozen or disconnected.
func inTrouble(err error) bool {
	var answer *client.Error
	if errors.As(err, &answer) {
		return answer.Status == http.StatusServiceUnavailable || answer.Status == http.StatusGatewayTimeout
	}
	return errors.Is(err, client.ErrUnreachable) ||
		errors.Is(err, client.ErrOutcomeUnknown) ||
		errors.Is(err, context.DeadlineExceeded)
}
