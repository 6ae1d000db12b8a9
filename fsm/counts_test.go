package fsm

import (
	"math"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const day = 24 * 60 * minute

func TestP14_CountsFollowEveryFateOfAKey(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 1000))
	d.ok(lease(digits, 100))
	check.Equal(t, d.counts(digits), KeyCounts{Left: size})

	d.ok(cmd(&pb.Release{HandedOut: 30}))
	leased := d.ok(direct(digits, 10))
	d.ok(returnKeys(d.receiptOf(digits, leased), d.keysOf(digits, leased)[:4]...))
	d.ok(alias(d.key(digits, 800_000)))
	check.Equal(t, d.counts(digits), KeyCounts{Issued: 36, Left: size - 41, Returned: 4, Aliases: 1})

	d.term++
	d.ok(cmd(&pb.Release{}))
	check.Equal(t, d.counts(digits), KeyCounts{Issued: 36, Left: size - 111, Returned: 4, Lost: 70, Aliases: 1})

	// A restore turns all leases into blocked rows, but their keys are still issued.
	d.restored(d.backup(), 0)
	check.Equal(t, d.counts(digits), KeyCounts{Issued: 36, Left: size - 11_001, Lost: 70, Burned: 10_894, Aliases: 1})

	d.ok(cmd(&pb.UpdateKeyspace{Floor: 19_999}))
	check.Equal(t, d.counts(digits), KeyCounts{Issued: 36, Left: size - 20_001, Lost: 70, Burned: 19_894, Aliases: 1})
}

func TestP14_OldDataMakesIssuedAnUpperBound(t *testing.T) {
	d := driverOf(t, 12)
	d.ok(cmd(&pb.UpdateKeyspace{Floor: 500}))
	d.ok(generate(digits, 1000))
	d.ok(direct(digits, 10))
	d.ok(lease(digits, 100))
	old, file := KeyCounts{Issued: 510, Uncertain: 510, Left: size - 510}, d.backup()
	check.Equal(t, d.counts(digits), old)

	d.ok(raise(Version))
	check.Equal(t, d.counts(digits), old)
	d.ok(direct(digits, 5))
	check.Equal(t, d.counts(digits), KeyCounts{Issued: 515, Uncertain: 510, Left: size - 515})

	other := elsewhere(t)
	other.restored(file, 1)
	check.Equal(t, other.counts(digits), KeyCounts{
		Issued:    510,
		Uncertain: 510,
		Left:      size - 11_500,
		Lost:      100,
		Burned:    10_890,
	})
}

func TestP14_TheRateIsThatOfTheLastWeek(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, size))
	wantPerDay := func(when string, want float64) {
		t.Helper()
		got := CountKeys(check.Must(d.m.Lengths(digits)), 0, d.now).Rate * float64(day) / 1000
		if math.Abs(got-want) > want/20 {
			t.Errorf("%s: %.0f keys a day, want about %.0f", when, got, want)
		}
	}
	takeDaily := func(days int, keys uint64) {
		for range 8 * days {
			d.now += day / 8
			d.term++
			d.ok(direct(digits, keys/8))
		}
	}

	takeDaily(2, 8000)
	wantPerDay("after two days", 8000)
	takeDaily(10, 800)
	wantPerDay("a week after the demand has fallen", 800)

	d.ok(cmd(&pb.UpdateKeyspace{Floor: 500_000}))
	d.exclude(digits, 500_000, 502_000, isOdd)
	takeDaily(1, 800)
	wantPerDay("after a burn and exclusions", 800)

	d.now += 8 * day
	wantPerDay("after an idle week", 0)
	d.ok(direct(digits, 7000))
	wantPerDay("after one take in a week", 1000)
}
