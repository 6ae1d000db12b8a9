package mistakes

import (
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyTheWinnerOfAContestMayRepeatAKey(t *testing.T) {
	winner := &machine{name: "winner"}
	loser := &machine{name: "loser"}
	third := &machine{name: "third"}

	// Each machine in a list issues the same key.
	for name, c := range map[string]struct {
		before, during, after []*machine
		violations            int
	}{
		"the winner after the loser":     {during: []*machine{loser, winner}},
		"the loser after the winner":     {during: []*machine{winner, loser}, violations: 1},
		"the winner twice":               {during: []*machine{winner, winner}, violations: 1},
		"the loser twice":                {during: []*machine{loser, loser}, violations: 1},
		"a key from before":              {before: []*machine{loser}, during: []*machine{winner}, violations: 1},
		"the loser's key after they met": {during: []*machine{loser}, after: []*machine{winner}, violations: 1},
		"the winner's key at a new node": {during: []*machine{winner}, after: []*machine{third}, violations: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := &world{schedule: hclog.NewNullLogger(), books: newBooks()}
			issue := func(machines []*machine) {
				for _, m := range machines {
					w.book(m, "key")
				}
			}

			issue(c.before)
			w.books.contest = newContest(winner, loser)
			issue(c.during)
			w.endContest(winner, loser)
			issue(c.after)

			check.Equal(t, len(w.result.Violations), c.violations)
		})
	}
}
