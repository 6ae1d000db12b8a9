package upkeep

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestFoldsComeInRounds(t *testing.T) {
	var r round
	for _, step := range []struct {
		name               string
		second             int64
		first, next, bytes uint64
		want               bool
	}{
		{"a new leader", 0, 0, 10, 1, true},
		{"the round goes on", 1, 9, 20, 1, true},
		{"later rows wait", 2, 10, 30, 1, false},
		{"they still wait", 59, 10, 40, 1, false},
		{"the next round", 60, 10, 50, 1, true},
		{"its end", 61, 50, 60, 1, false},
		{"a second without visits", 62, 50, 60, 1, false},
		{"two of them", 63, 50, 60, 1, true},
		{"an empty journal", 64, 60, 60, 0, false},
		{"a large journal", 65, 60, 70, fsm.MaxVisitJournal / 2, true},
		{"an empty one from a backup", 66, 5, 5, 0, false},
		{"new rows after the restore", 67, 5, 8, 1, false},
	} {
		if got := r.isDue(&pb.VisitJournal{First: step.first, Next: step.next, Bytes: step.bytes}, time.Unix(step.second, 0)); got != step.want {
			t.Errorf("%s: due is %t", step.name, got)
		}
	}
}
