package keybuf

import (
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestABufferGetsTheKeysOfItsRunsOnly(t *testing.T) {
	perm := bufferSpace()
	reserved := string(perm.AppendKey(nil, 50_003))

	// The lease has wrapped around, and has gaps inside and between its batches.
	runs := []keyspace.Run{
		run(50_000, 50_010), run(50_011, 50_256), run(50_257, 70_000), run(900_000, 900_001),
		run(0, 5), run(7, 9),
	}
	b := testBuffer(100_000, 100_000, reserved)
	b.Open(1, time.Time{})
	b.Add(1, b.Encoder, 1, runs...)

	var want []string
	for _, r := range runs {
		for pos := r.From; pos < r.To; pos++ {
			if key := string(perm.AppendKey(nil, pos)); key != reserved {
				want = append(want, key)
			}
		}
	}
	got, err := popped(b, len(want))
	check.NoError(t, err)

	slices.Sort(got)
	slices.Sort(want)
	check.Equal(t, len(got), len(want))
	for i := range want {
		check.Equal(t, got[i], want[i])
	}
	if more, err := popped(b, 1); err == nil {
		t.Errorf("got %v too, want no more keys", more)
	}
}

func TestCloseRunsAreEncodedTogether(t *testing.T) {
	for _, c := range []struct {
		name        string
		runs        []keyspace.Run
		batch, rest int
	}{
		{"small gaps", []keyspace.Run{run(0, 10), run(11, 20), run(29, 30)}, 3, 0},
		{"a large gap", []keyspace.Run{run(0, 10), run(21, 30)}, 1, 1},
		{"a wrap", []keyspace.Run{run(20, 30), run(0, 10)}, 1, 1},
		{"too many positions", []keyspace.Run{run(0, 90), run(91, 101)}, 2, 1},
	} {
		batch, rest := cutBatch(c.runs, 100)
		if len(batch) != c.batch || len(rest) != c.rest {
			t.Errorf("%s: got %v and %v, want %d runs and %d", c.name, batch, rest, c.batch, c.rest)
		}
	}
}
