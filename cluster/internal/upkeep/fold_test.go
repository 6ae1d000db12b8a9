package upkeep

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
)

func TestFoldsHurryAsTheJournalFillsOrAges(t *testing.T) {
	for _, c := range []struct {
		bytes uint64
		lag   time.Duration
		calm  bool
		links uint32
		pause float64
	}{
		{0, 0, false, 512, 11},
		{0, 0, true, 512, 1},
		{fsm.MaxVisitJournal / 4, 0, false, 1280, 5.5},
		{fsm.MaxVisitJournal, 0, true, 2048, 0},
		{0, time.Hour, false, 2048, 0},
	} {
		if links, pause := foldPace(c.bytes, c.lag, c.calm); links != c.links || pause != c.pause {
			t.Errorf("%+v: %d links, pause %v", c, links, pause)
		}
	}
}
