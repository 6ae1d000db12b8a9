package keybuf

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The target follows the recent demand, within its bounds.
func TestBufferTargetFollowsUse(t *testing.T) {
	now := time.Now()
	b := testBuffer(100, 10_000)
	b.Open(1, now)
	lease, at := uint64(0), uint64(0)
	second := func(used int) (wanted int) {
		for used > 0 {
			if keys, err := popped(b, min(used, 50)); err == nil {
				used -= len(keys)
				continue
			}
			lease++
			b.Add(1, b.Encoder, lease, run(at, at+500))
			at += 500
		}
		now = now.Add(time.Second)
		b.NextRefill(now)
		return b.target
	}
	for range 60 {
		second(300)
	}
	if b.target < 2500 || b.target > 3500 {
		t.Errorf("at 300 keys a second the target is %d, want about ten seconds' worth", b.target)
	}
	busy := 60
	if testing.Short() {
		busy = 5
	}
	for range busy {
		second(5000)
	}
	if b.target != 10_000 {
		t.Errorf("at 5000 keys a second the target is %d, want the maximum of 10000", b.target)
	}
	for range 120 {
		second(0)
	}
	if b.target != 100 {
		t.Errorf("idle the target is %d, want the minimum of 100", b.target)
	}
}

// If a lease fails, the next lease or release reports its keys.
func TestBufferReportsEachKeyOnce(t *testing.T) {
	now := time.Now()
	b := testBuffer(10, 100)
	b.Open(1, now)
	b.Add(1, b.Encoder, 1, run(0, 10))
	mustPop(t, b, 8)
	count, handedOut := b.NextRefill(now)
	if count != 8 || handedOut != 8 {
		t.Fatalf("NextRefill = %d, %d; want 8, 8", count, handedOut)
	}
	if _, again := b.NextRefill(now); again != 0 {
		t.Errorf("the second refill reports %d keys again, want none", again)
	}
	b.Unreport(handedOut)
	mustPop(t, b, 1)
	if _, handedOut := b.Drain(); handedOut != 9 {
		t.Errorf("the release reports %d keys, want 9", handedOut)
	}
}

// A caller gets its keys even if they exceed the target, which decreases while it waits.
func TestBufferFetchesWhatSomebodyWaitsFor(t *testing.T) {
	for name, b := range map[string]*Buffer{"of an idle key space": testBuffer(0, 1000), "with a floor": testBuffer(100, 1000)} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			b.Open(1, now)
			b.Add(1, b.Encoder, 1, run(0, 80))
			for n, from := 90, uint64(80); n <= 500; n *= 2 {
				if _, err := popped(b, n); err == nil {
					t.Fatalf("got %d keys at once, want the buffer to lack them", n)
				}
				for range 50 { // looks, none of which brings keys
					now = now.Add(time.Second)
					b.NextRefill(now)
				}
				count, _ := b.NextRefill(now)
				if b.available+count < n {
					t.Fatalf("%d keys are there and %d are to come, want at least %d in all", b.available, count, n)
				}
				b.Add(1, b.Encoder, 1, run(from, from+uint64(count)))
				from += uint64(count)
				if keys, err := popped(b, n); err != nil || len(keys) != n {
					t.Fatalf("got %d keys, %v; want %d", len(keys), err, n)
				}
			}
		})
	}
}

// Callers get the last error as long as leases are tried. When the target has decreased so that no
// more are needed, the next caller causes a new lease.
func TestBufferForgetsWhyNoKeysCame(t *testing.T) {
	b, now := testBuffer(0, 1000), time.Now()
	b.Open(1, now)
	if _, err := popped(b, 1); err == nil {
		t.Fatal("got a key from a new buffer, want none")
	}
	b.Add(1, b.Encoder, 1, run(0, 2))
	mustPop(t, b, 2)
	b.FailWaits(disk.ErrFull)
	for tries := 0; ; tries++ {
		now = now.Add(time.Second)
		if count, _ := b.NextRefill(now); count == 0 {
			break
		}
		if _, err := popped(b, 1); tries < 3 && !errors.Is(err, disk.ErrFull) {
			t.Fatalf("after %d failed leases: got %v, want disk.ErrFull", tries+1, err)
		}
	}
	if _, err := popped(b, 1); errors.Is(err, disk.ErrFull) {
		t.Errorf("got %v although no lease is tried any more, want a wait", err)
	}
	if count, _ := b.NextRefill(now); count == 0 {
		t.Error("somebody waits, and no lease is due")
	}
}

// A crash loses the lent keys too, so they count towards the maximum.
func TestBufferCountsItsLoans(t *testing.T) {
	b, now := testBuffer(100, 1000), time.Now()
	b.Open(1, now)
	next := uint64(0)
	fill := func() {
		for {
			count, _ := b.NextRefill(now)
			if count == 0 {
				return
			}
			if !b.Add(1, b.Encoder, 1, run(next, next+uint64(count))) {
				t.Fatal("Add has refused the keys, want an open buffer")
			}
			next += uint64(count)
		}
	}
	fill()
	var loans []*Loan
	for range 50 {
		l := &Loan{}
		_, retry, err := b.PopForLoan(l, 400)
		check.NoError(t, err)
		if retry == nil {
			loans = append(loans, l)
		}
		fill()
		if b.available+b.onLoan > b.maxTarget {
			t.Fatalf("%d keys are here and %d on loan, want at most %d in all", b.available, b.onLoan, b.maxTarget)
		}
	}
	if len(loans) < 2 {
		t.Fatalf("got %d loans, want at least 2", len(loans))
	}
	for _, l := range loans {
		b.repay(l, nil)
	}
	fill()
	if b.onLoan != 0 || b.available < 400 {
		t.Errorf("%d keys are here and %d on loan after all loans have ended, want at least 400 and 0", b.available, b.onLoan)
	}
}

// An exhausted key space is asked again after a while, because returned keys leave quarantine.
func TestExhaustedBufferRetries(t *testing.T) {
	b, now, of := testBuffer(10, 100), time.Now(), Supply{Length: 6}
	b.Open(1, now)
	tries := func(of Supply, at time.Time) bool {
		b.RetryExhausted(of, at)
		if _, err := popped(b, 1); errors.Is(err, fsm.ErrKeyspaceExhausted) {
			return false
		}
		count, _ := b.NextRefill(at)
		return count > 0
	}
	if !tries(of, now) {
		t.Fatal("a new buffer tries no lease, want one")
	}
	b.Exhaust(fsm.ErrKeyspaceExhausted, of, now)
	if tries(of, now.Add(ExhaustedRetry-1)) {
		t.Error("an exhausted buffer tries a lease before ExhaustedRetry, want none")
	}
	if !tries(of, now.Add(ExhaustedRetry)) {
		t.Error("an exhausted buffer tries no lease after ExhaustedRetry, want one")
	}
	b.Exhaust(fsm.ErrKeyspaceExhausted, of, now)
	if !tries(Supply{Length: 6, Unused: 1}, now) {
		t.Error("an exhausted buffer tries no lease after the supply has changed, want one")
	}
}

func TestALargeLeaseBeginsWithASmallChunk(t *testing.T) {
	for leased, want := range map[uint64][]uint64{1000: {1000}, 10_000: {256, 8192, 1552}} {
		b := testBuffer(100, 10_000)
		b.Open(1, time.Now())
		b.Add(1, b.Encoder, 1, run(7, 7+leased))
		var got []uint64
		for i, c := range b.chunks {
			if got = append(got, c.Count); i > 0 && !b.chunks[i-1].precedes(&c) {
				t.Errorf("chunk %d begins at %d, want it to continue the previous one", i, c.From)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d keys arrive in chunks of %v, want %v", leased, got, want)
		}
	}
}
