package fulldisk

import (
	"errors"
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/failure"
)

func TestJudgeDisks(t *testing.T) {
	ok, full, away := voterDisk{}, voterDisk{full: "F"}, voterDisk{away: true}
	for _, test := range []struct {
		name    string
		voters  []voterDisk // the first one is the leader
		refuses bool
		move    bool
	}{
		{"all well", []voterDisk{ok, ok, ok}, false, false},
		{"two away", []voterDisk{ok, away, away}, false, false},
		{"a follower", []voterDisk{ok, full, ok}, false, false},
		{"the leader", []voterDisk{full, ok, ok}, false, true},
		{"two followers", []voterDisk{ok, full, full}, true, false},
		{"the leader and a follower", []voterDisk{full, ok, full}, true, false},
		{"a follower, and one is away", []voterDisk{ok, full, away}, true, false},
		{"all", []voterDisk{full, full, full}, true, false},
		{"the only one", []voterDisk{full}, true, false},
		{"the leader of five, one away", []voterDisk{full, away, ok, ok, ok}, false, true},
	} {
		for i := range test.voters {
			test.voters[i].id = fmt.Sprint(i + 1)
		}
		view := judge("1", test.voters)
		if errors.Is(view.refusal, failure.ErrDiskFull) != test.refuses || view.move != test.move {
			t.Errorf("%s: %+v", test.name, view)
		}
	}
}
