package keyrequests

import (
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestLengthsAddUp(t *testing.T) {
	rows := []*pb.Keyspace{
		{Name: "b", Alphabet: "0123456789", Length: 2, Used: 100, Lost: 3},
		{Name: "a", Alphabet: "0123456789", Length: 12},
		{Name: "b", Alphabet: "0123456789", Length: 3, Used: 200, Unused: 50, Lost: 4},
	}
	all := Usages(parttest.NewLog(t).Machine, rows, map[string]keybuf.Stats{"a": {Rate: 1}, "b": {Available: 20, Rate: 10}})
	if len(all) != 2 || all[0].Name != "b" || all[1].Name != "a" {
		t.Fatalf("%+v", all)
	}
	b := all[0]
	if b.Length != 3 || b.Size != 1100 || b.Used != 300 || b.Generated != 350 || b.Lost != 7 || b.Buffered != 20 {
		t.Errorf("%+v", b)
	}
	if want := []LengthStats{{2, 100, 0, 100}, {3, 1000, 50, 200}}; !slices.Equal(b.Lengths, want) {
		t.Errorf("lengths %v, want %v", b.Lengths, want)
	}
	if b.Exhausted != 80*time.Second {
		t.Errorf("800 keys last %s at 10 a second", b.Exhausted)
	}
	if all[1].Exhausted != 0 {
		t.Errorf("a forecast of 30,000 years is %s", all[1].Exhausted)
	}
}
