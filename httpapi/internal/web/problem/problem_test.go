package problem

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestFrom(t *testing.T) {
	own := Invalidf("own")
	for _, c := range []struct {
		err    error
		kind   *Kind
		detail string
	}{
		{errors.Join(fsm.ErrAliasTaken, own), InvalidRequest, "own"},
		{fmt.Errorf("%w: abc", fsm.ErrLinkNotFound), LinkNotFound, "abc"}, // the title says the rest
		{fmt.Errorf("%w: abc", fsm.ErrNotEnoughUnused), Busy, fsm.ErrNotEnoughUnused.Error() + ": abc"},
		{errors.Join(fsm.ErrKeyspaceExhausted, fsm.ErrNotEnoughUnused), KeyspaceExhausted, "the key space has no keys left\nfewer unused keys than requested"},
		{&http.MaxBytesError{Limit: 7}, BodyTooLarge, "at most 7 bytes"},
		{errors.New("/var/lib is secret"), Internal, "see the node's log"},
	} {
		if p := From(c.err); p.Kind != c.kind || p.Detail != c.detail {
			t.Errorf("%v: got %v, want %s: %s", c.err, p, c.kind.Code, c.detail)
		}
	}
	if body := From(&fsm.IndexError{Percent: 7}).Body(); body.Percent == nil || *body.Percent != 7 {
		t.Errorf("got %+v, want a progress of 7", body)
	}
}

// A row must not be hidden by an earlier one with another kind.
func TestEveryRowIsReached(t *testing.T) {
	for _, row := range errorTable {
		if got := From(row.err).Kind; got != row.kind {
			t.Errorf("%v is %s, want %s", row.err, got.Code, row.kind.Code)
		}
	}
}

// A refusal without a kind would reach clients as an internal error.
func TestEveryRefusalHasAKind(t *testing.T) {
	notForClients := map[pb.Code]bool{
		pb.Code_OK:                  true,
		pb.Code_INVALID:             true, // a handler must never send an invalid command
		pb.Code_CERTIFICATES_LOCKED: true, // only nodes change certificates
	}

	for number := range pb.Code_name {
		code := pb.Code(number)
		if notForClients[code] {
			continue
		}

		err := fsm.ResultError(&pb.Result{Code: code})
		if From(err).Kind == Internal {
			t.Errorf("%s (%v) is an internal error, want a kind: declare its error with newRefusal in "+
				"fsm/errors.go, and add that to kinds.go with kindOf, or to otherErrors", code, err)
		}
	}
}

// Handlers share problems between requests.
func TestWithReturnedCopies(t *testing.T) {
	shared := NotReturnable.Errorf("abc")
	if got := shared.WithReturned(3).Body().Returned; got != 3 || shared.Body().Returned != 0 {
		t.Errorf("the copy has %d and the original %d, want 3 and 0", got, shared.Body().Returned)
	}
}

func TestTruncate(t *testing.T) {
	a := strings.Repeat("a", 99)
	for text, want := range map[string]string{a + "b": a + "b", a + "bc": a + "b...", a + "é": a + "..."} {
		if got := Truncate(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}
