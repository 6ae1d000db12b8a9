package keybuf

import (
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// filled returns an open buffer with the first 100 positions.
func filled(t *testing.T) *Buffer {
	perm, err := keyspace.NewPermutation(keyspace.Space{Alphabet: "0123456789", Length: 6}, make([]byte, 32))
	check.NoError(t, err)
	b := New(NewEncoder(0, perm, nil, nil), 0, 100, 100)
	b.Open(1, time.Time{})
	b.Add(1, b.Encoder, 1, keyspace.Run{To: 100})
	return b
}

func TestSurrenderedKeysAreHeldUntilTheirRelease(t *testing.T) {
	for _, takeBack := range []bool{false, true} {
		b := filled(t)
		b.Surrender()
		if held, _, _ := b.Holds(0, 50); !held {
			t.Error("a key that is on its way back to the log counts as handed out")
		}
		if grants, more, err := b.PopForClient(nil, 1); more == nil {
			t.Errorf("PopForClient = %v, %v, want it to wait", grants, err)
		}

		b.EndSurrender(takeBack)
		held, _, _ := b.Holds(0, 50)
		if has := b.Stats().Available == 100; held != takeBack || has != takeBack {
			t.Errorf("the buffer holds a key: %t, and has all: %t; want %t", held, has, takeBack)
		}
	}
}

// The key of a refused link may have been excluded while it was lent.
func TestALoanDoesNotReturnAfterASurrender(t *testing.T) {
	b := filled(t)
	loan := &Loan{}
	grants, _, _ := b.PopForLoan(loan, 5)
	b.Surrender()
	b.EndSurrender(false)

	loan.Repay(grants)
	if got := b.Stats().Available; got != 0 {
		t.Errorf("the buffer has %d keys, want none", got)
	}
}

func TestASuspendedBufferLeasesOnlyForACaller(t *testing.T) {
	b := filled(t)
	b.SuspendRefills()
	b.Surrender()
	b.EndSurrender(false)
	if count, _ := b.NextRefill(time.Time{}); count != 0 {
		t.Errorf("it leases %d keys for nobody, want none", count)
	}

	b.PopForClient(nil, 1)
	if count, _ := b.NextRefill(time.Time{}); count == 0 {
		t.Error("it leases no keys for a caller that waits")
	}
}

func TestSurrenderKeysLeavesTheOtherKeysAvailable(t *testing.T) {
	for _, takeBack := range []bool{false, true} {
		b := filled(t)
		b.PopForClient(nil, 10)

		// One key is handed out, one is named twice, and two were never leased.
		places := []Place{{0, 5}, {0, 99}, {0, 50}, {0, 10}, {0, 51}, {0, 50}, {0, 100}, {7, 60}}
		var surrendered []uint64
		for _, g := range b.SurrenderKeys(places) {
			check.Equal(t, g.Count, 1)
			surrendered = append(surrendered, g.From)
		}
		check.DeepEqual(t, surrendered, []uint64{99, 50, 10, 51})
		check.Equal(t, b.Stats().Available, 86)
		held, _, _ := b.Holds(0, 50)
		check.Equal(t, held, true)

		b.EndSurrender(takeBack)
		var got, want []byte
		grants, _, _ := b.PopForClient(nil, b.Stats().Available)
		for _, g := range grants {
			got = append(got, g.Keys...)
		}
		for pos := uint64(10); pos < 100; pos++ {
			if takeBack || !slices.Contains(surrendered, pos) {
				want = b.Encoder.Perm.AppendKey(want, pos)
			}
		}
		check.Equal(t, string(got), string(want))
	}
}
