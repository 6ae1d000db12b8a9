package identity

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestSplitOf(t *testing.T) {
	first := Lineage{Count: 1, ID: 1, From: raftlog.Position{Index: 10, Term: 2}}
	second := Lineage{Count: 2, ID: 2, From: raftlog.Position{Index: 50, Term: 9}}
	once := Hello{Lineage: first}
	twice := Hello{Lineage: second, Ancestors: []Lineage{first}}
	chosen := Hello{Lineage: Lineage{Count: 1, ID: 3, From: first.From, Chosen: 1}}

	for name, c := range map[string]struct {
		loser, winner Hello
		want          Split
	}{
		"a lost node":                    {Hello{}, once, Split{Fork: first.From}},
		"a hasty recovery":               {once, Hello{}, Split{Fork: first.From, RecoveredFrom: 10, IsSurvivor: true}},
		"after a shared recovery":        {twice, once, Split{Fork: second.From, RecoveredFrom: 50, IsSurvivor: true}},
		"two recoveries of the loser":    {twice, Hello{}, Split{Fork: first.From, RecoveredFrom: 10, IsSurvivor: true}},
		"two recoveries of the winner":   {Hello{}, twice, Split{Fork: first.From}},
		"the winner's past is unknown":   {Hello{}, Hello{Lineage: second}, Split{}},
		"two survivors":                  {once, Hello{Lineage: Lineage{Count: 1, ID: 4, From: first.From}}, Split{Fork: first.From, IsSurvivor: true}},
		"the winner may be a rollback":   {Hello{}, chosen, Split{}},
		"the loser's margin has a floor": {chosen, Hello{}, Split{}},
	} {
		t.Run(name, func(t *testing.T) {
			check.Equal(t, SplitOf(c.loser, new(Refusal).LostTo(c.winner)), c.want)
		})
	}
}
