package tokens

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	// maxSessions limits the number of valid sessions. They do not count towards Max.
	maxSessions = 10_000
	// maxOwnSessions limits the sessions of one person, who could otherwise lock out all others.
	maxOwnSessions = 10
)

func isSession(row *pb.Token) bool { return row.Person != "" }

// makeRoom deletes what has expired, and refuses a new token or session if there are still too
// many.
func (t *Table) makeRoom(op *pb.CreateToken) *pb.Result {
	t.sweep(t.tx.SweepBy())
	isFull := func() bool { return len(t.rows)-t.sessions >= Max }
	if op.Person != "" {
		t.endOldestSession(op.Name)
		isFull = func() bool { return t.sessions >= maxSessions }
	}
	if isFull() {
		t.sweep(t.tx.Now())
	}

	switch {
	case !isFull():
		return nil
	case op.Person != "":
		return refusal.New(pb.Code_TOO_MANY_TOKENS, "there are %d sessions", maxSessions)
	}
	return refusal.New(pb.Code_TOO_MANY_TOKENS, "there are %d", Max)
}

// endOldestSession deletes the oldest session of a person who has maxOwnSessions.
func (t *Table) endOldestSession(name string) {
	own := t.find(func(row *pb.Token) bool { return isSession(row) && row.Name == name })
	if len(own) >= maxOwnSessions {
		oldest := slices.MinFunc(own, func(a, b string) int {
			return cmp.Or(cmp.Compare(t.rows[a].CreatedAt, t.rows[b].CreatedAt), cmp.Compare(a, b))
		})
		t.delete(oldest, asRevoked)
	}
}
