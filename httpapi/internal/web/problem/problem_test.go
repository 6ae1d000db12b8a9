package problem

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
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
		{&http.MaxBytesError{Limit: 7}, BodyTooLarge, "at most 7 bytes"},
		{errors.New("/var/lib is secret"), Internal, "see the node's log"},
	} {
		if p := From(c.err); p.Kind != c.kind || p.Detail != c.detail {
			t.Errorf("%v: got %v, want %s: %s", c.err, p, c.kind.Code, c.detail)
		}
	}
	if body := From(&fsm.IndexError{Percent: 7}).Body(); body.Percent == nil || *body.Percent != 7 {
		t.Errorf("no progress in %+v, want Percent set and *body.Percent = 7", body)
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

// Handlers share problems between requests.
func TestWithReturnedCopies(t *testing.T) {
	shared := NotReturnable.Errorf("abc")
	if got := shared.WithReturned(3).Body().Returned; got != 3 || shared.Body().Returned != 0 {
		t.Errorf("the copy has %d, the original %d; want 3 and 0", got, shared.Body().Returned)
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
