package identity

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestNeedlessRecovery(t *testing.T) {
	first := Lineage{Count: 1, ID: 1, From: raftlog.Position{Index: 10, Term: 2}}
	second := Lineage{Count: 2, ID: 2, From: raftlog.Position{Index: 50, Term: 9}}
	once := Hello{Lineage: first}
	twice := Hello{Lineage: second, Ancestors: []Lineage{first}}
	chosen := Hello{Lineage: Lineage{Count: 1, ID: 3, From: first.From, Chosen: 1}}

	for name, c := range map[string]struct {
		loser, winner Hello
		want          uint64
	}{
		"a lost node":                    {Hello{}, once, 0},
		"a hasty recovery":               {once, Hello{}, 10},
		"after a shared recovery":        {twice, once, 50},
		"two recoveries of the loser":    {twice, Hello{}, 10},
		"two recoveries of the winner":   {Hello{}, twice, 0},
		"the winner's past is unknown":   {Hello{}, Hello{Lineage: second}, 0},
		"two survivors":                  {once, Hello{Lineage: Lineage{Count: 1, ID: 4, From: first.From}}, 0},
		"the winner may be a rollback":   {Hello{}, chosen, 0},
		"the loser's margin has a floor": {chosen, Hello{}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			check.Equal(t, NeedlessRecovery(c.loser, new(Refusal).LostTo(c.winner)), c.want)
		})
	}
}
