package timeline

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

func from(referrer string, quarter uint32, count uint64) Timeline {
	return Of(&pb.VisitGroup{Quarter: quarter, Referrer: referrer, Browser: "Firefox"}, "DE", count)
}

func referrers(t Timeline) map[string]uint64 {
	names := map[string]uint64{}
	for _, cells := range t.Days {
		cells.Details(func(kind Kind, name []byte, count uint64) {
			if kind == Referrer {
				names[string(name)] += count
			}
		})
	}
	return names
}

func TestTheOrderOfASumDoesNotMatter(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var sum Sum
	var plain Timeline
	for range 500 {
		part := from(fmt.Sprint(random.IntN(20)), random.Uint32N(10*QuartersPerDay), 1+random.Uint64N(200))
		sum.Add(part)
		plain = part.Plus(plain)
	}
	if !bytes.Equal(sum.Total(), plain) || !plain.Valid() || len(plain.Plus(plain.Negated())) > 0 {
		t.Errorf("%x, want %x", sum.Total(), plain)
	}
}

func TestFrequentNamesDisplaceRareOnes(t *testing.T) {
	day := from("", 0, 1).Plus(from("a", 0, 2)).Plus(from("b", 0, 3))
	if _, changed := day.Limited(Room{Names: 2}); changed {
		t.Error("two names and the direct visits do not fit")
	}
	day, _ = day.Plus(from("c", 0, 50)).Plus(from("a", QuartersPerDay, 1)).Limited(Room{Names: 2})
	if got, want := fmt.Sprint(referrers(day)), "map[:1 a:1 b:1 c:48]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	day, _ = day.Plus(from("b", 0, 3).Negated()).Limited(Room{Names: 2})
	if got, want := fmt.Sprint(referrers(day)), "map[:1 a:1 c:48]"; got != want || !day.Valid() {
		t.Errorf("got %q, want %q and a valid day", got, want)
	}
}

// A backup may have any bytes.
func TestDamagedTimelinesAreInvalid(t *testing.T) {
	day := from("a.example", 20_000*QuartersPerDay, 300)
	damaged := []Timeline{day.Negated(), append(bytes.Clone(day), day...), {1, 3, 1, byte(System) + 1, 2}, {1, 2, 0, 2}, {1, 6, 1, 5, 2, 1, 4, 2}}
	for n := 1; n < len(day); n++ {
		damaged = append(damaged, day[:n])
	}
	for _, d := range damaged {
		if d.Valid() || append(Head{0}, d...).Valid() || ValidRow(rowKey("a", 20_000), d) {
			t.Errorf("%x is valid", d)
		}
	}
	if !ValidRow(rowKey("a", 20_000), day) || ValidRow(rowKey("a", 20_000+rowDays), day) {
		t.Error("a day is not tied to its row")
	}
}
