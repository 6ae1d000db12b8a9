package keyrequests

import (
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const digits = "0123456789"

func TestTiersAddUp(t *testing.T) {
	sinceZero := func() *pb.Tally { return &pb.Tally{Samples: []*pb.Sample{{}}} }
	rows := []*pb.Keyspace{
		{Name: "b", Alphabet: digits, Length: 2, Used: 100, Lost: 7, Buffered: 20, BufferTerm: 1, Tally: sinceZero()},
		{Name: "a", Alphabet: digits, Length: 12, Used: 28, Tally: sinceZero()},
		{Name: "b", Alphabet: digits, Length: 3, Used: 200, Unused: 50},
	}
	all := Usages(parttest.NewLog(t).Machine, rows, map[string]keybuf.Stats{"b": {Available: 20}}, time.Unix(28, 0))
	if len(all) != 2 || all[0].Name != "b" || all[1].Name != "a" {
		t.Fatalf("got %+v, want the key spaces b and a", all)
	}
	b := all[0]
	check.Equal(t, b.Length, 3)
	check.Equal(t, b.Size, 1100)
	check.Equal(t, b.Used, 300)
	check.Equal(t, b.Generated, 350)
	check.Equal(t, b.Lost, 7)
	check.Equal(t, b.Buffered, 20)
	if b.Issued != 273 || b.Left != 820 {
		t.Errorf("%d keys are issued and %d left, want 273 and 820", b.Issued, b.Left)
	}
	if want := []LengthStats{{2, 100, 0, 100}, {3, 1000, 50, 200}}; !slices.Equal(b.Lengths, want) {
		t.Errorf("lengths %v, want %v", b.Lengths, want)
	}
	if b.Exhausted != 82*time.Second {
		t.Errorf("820 keys last %s at 10 a second, want 82s", b.Exhausted)
	}
	if all[1].Exhausted != 0 {
		t.Errorf("a forecast of 30,000 years is %s, want 0", all[1].Exhausted)
	}
}

// A new leader takes a moment until it has the log count the previous leader's buffer.
func TestP14_AnOldBufferCountsAsLost(t *testing.T) {
	log := parttest.NewLog(t)
	log.SetTerm(2)
	log.Must(&pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Count: 1}}})

	for term, want := range map[uint64][3]uint64{1: {10, 900, 90}, 2: {10, 990, 0}} {
		row := &pb.Keyspace{Name: "a", Alphabet: digits, Length: 3, Used: 100, Buffered: 90, BufferTerm: term}
		s := Usage(log.Machine, []*pb.Keyspace{row}, keybuf.Stats{}, time.Unix(28, 0))
		if got := [3]uint64{s.Issued, s.Left, s.Lost}; got != want {
			t.Errorf("a buffer of term %d: issued, left and lost are %v, want %v", term, got, want)
		}
	}
}

func TestUnreportedKeys(t *testing.T) {
	row := &pb.Keyspace{Buffered: 1000, BufferTerm: 5, Tally: &pb.Tally{HandedOut: 40}}
	for name, c := range map[string]struct {
		buffer keybuf.Stats
		want   uint64
	}{
		"since the last report":        {keybuf.Stats{Term: 5, HandedOut: 43, Available: 997}, 3},
		"a lease is on its way":        {keybuf.Stats{Term: 5, HandedOut: 43, Available: 97}, 3},
		"the row has a later report":   {keybuf.Stats{Term: 5, HandedOut: 30, Available: 1010}, 0},
		"the tally began in this term": {keybuf.Stats{Term: 5, HandedOut: 9000, Available: 997}, 3},
		"another term":                 {keybuf.Stats{Term: 6, HandedOut: 43}, 0},
	} {
		if got := unreported(row, c.buffer); got != c.want {
			t.Errorf("%s: %d keys are unreported, want %d", name, got, c.want)
		}
	}
}
