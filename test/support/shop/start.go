package shop

import (
	"net/http"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// The starts of batches. No wrong clock reaches them, so the books know whether a batch has started.
const (
	past   = "1971-01-01T00:00:00.000Z"
	future = "2999-01-01T00:00:00.000Z"
)

// batch is what the shop knows of a take.
type batch struct {
	id        string
	start     string // past, future, or "" for none
	isMovable bool   // all nodes know starts, and no change of this one is in flight
}

// issueWithStart takes codes that have a start. It tries only once, because a cluster with older nodes keeps refusing.
// That cluster must not issue the codes without their start.
func (s *Shop) issueWithStart(fields []any, uses int) error {
	start := []string{past, future}[s.random.IntN(2)]
	body := wire.Object(append(fields, "not_before", start)...)
	r := wire.Request{Method: http.MethodPost, Path: "/v1/keys", Body: body, Timeout: 5 * time.Second}
	a := answer{Answer: s.cluster.Send(s.random.Int(), r), request: "POST /v1/keys " + body}

	isOldNode := a.Status == http.StatusBadRequest && strings.Contains(string(a.Body), "unknown field")
	if isOldNode || !decided(a.Answer) {
		return nil
	}
	return s.book(a, uses, &batch{start: start, isMovable: true})
}

// moveStart pauses a batch, or resumes it if it is paused.
func (s *Shop) moveStart(b *batch) error {
	if b.start == future {
		b.start = []string{past, ""}[s.random.IntN(2)]
	} else {
		b.start = future
	}

	path := "/v1/keyspaces/" + s.space + "/takes/" + b.id
	a := s.settle(s.random.Int(), http.MethodPatch, path, wire.Object("not_before", b.start))
	b.isMovable = !a.doubtful // a late attempt could overwrite the next change
	return s.expect(a, "", &struct{}{})
}
