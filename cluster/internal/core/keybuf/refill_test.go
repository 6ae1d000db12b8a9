package keybuf

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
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
		t.Errorf("at 5000 keys a second the target is %d, want the most", b.target)
	}
	for range 120 {
		second(0)
	}
	if b.target != 100 {
		t.Errorf("idle the target is %d, want the least", b.target)
	}
}

// If a lease fails, the next lease or release reports its keys.
func TestBufferReportsEachKeyOnce(t *testing.T) {
	now := time.Now()
	b := testBuffer(10, 100)
	b.Open(1, now)
	b.Add(1, b.Encoder, 1, run(0, 10))
	if _, err := popped(b, 8); err != nil {
		t.Fatal(err)
	}
	count, handedOut := b.NextRefill(now)
	if count != 8 || handedOut != 8 {
		t.Fatalf("wants %d, reports %d", count, handedOut)
	}
	if _, again := b.NextRefill(now); again != 0 {
		t.Errorf("reports %d again", again)
	}
	b.Unreport(handedOut)
	if _, err := popped(b, 1); err != nil {
		t.Fatal(err)
	}
	if _, handedOut := b.Drain(); handedOut != 9 {
		t.Errorf("the release reports %d", handedOut)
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
					t.Fatalf("%d keys are there", n)
				}
				for range 50 { // looks, none of which brings keys
					now = now.Add(time.Second)
					b.NextRefill(now)
				}
				count, _ := b.NextRefill(now)
				if b.available+count < n {
					t.Fatalf("%d keys are there, %d are wanted, %d more are to come", b.available, n, count)
				}
				b.Add(1, b.Encoder, 1, run(from, from+uint64(count)))
				from += uint64(count)
				if keys, err := popped(b, n); err != nil || len(keys) != n {
					t.Fatalf("%d of %d keys, %v", len(keys), n, err)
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
		t.Fatal("it has keys")
	}
	b.Add(1, b.Encoder, 1, run(0, 2))
	if _, err := popped(b, 2); err != nil {
		t.Fatal(err)
	}
	b.FailWaits(disk.ErrFull)
	for tries := 0; ; tries++ {
		now = now.Add(time.Second)
		if count, _ := b.NextRefill(now); count == 0 {
			break
		}
		if _, err := popped(b, 1); tries < 3 && !errors.Is(err, disk.ErrFull) {
			t.Fatal(err)
		}
	}
	if _, err := popped(b, 1); errors.Is(err, disk.ErrFull) {
		t.Error("nobody tries a lease, and it says", err)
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
				t.Fatal("closed")
			}
			next += uint64(count)
		}
	}
	fill()
	var loans []*Loan
	for range 50 {
		l := &Loan{}
		if _, more, err := b.Pop(nil, 400, l); err != nil {
			t.Fatal(err)
		} else if more == nil {
			loans = append(loans, l)
		}
		fill()
		if b.available+b.onLoan > b.max {
			t.Fatalf("%d keys are here and %d on loan, of %d", b.available, b.onLoan, b.max)
		}
	}
	if len(loans) < 2 {
		t.Fatalf("%d loans", len(loans))
	}
	for _, l := range loans {
		b.repay(l, nil)
	}
	fill()
	if b.onLoan != 0 || b.available < 400 {
		t.Errorf("%d keys are here and %d on loan, after all loans have ended", b.available, b.onLoan)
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
		t.Fatal("it is not used up")
	}
	b.Exhaust(fsm.ErrKeyspaceExhausted, of, now)
	if tries(of, now.Add(ExhaustedRetry-1)) {
		t.Error("it looks again at once")
	}
	if !tries(of, now.Add(ExhaustedRetry)) {
		t.Error("it never looks again")
	}
	b.Exhaust(fsm.ErrKeyspaceExhausted, of, now)
	if !tries(Supply{Length: 6, Unused: 1}, now) {
		t.Error("it does not look although there are keys")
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
				t.Errorf("chunk %d begins at %d", i, c.From)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d keys arrive in chunks of %v, want %v", leased, got, want)
		}
	}
}
