package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func (d *driver) hasBacklog() (found bool) {
	check.NoError(d.t, d.m.db.Scan(store.VisitSums, []byte{4}, nil, func(_, _ []byte) bool {
		found = true
		return false
	}))
	return found
}

// changedBytes applies a command, and returns the size of the rows of visits that it has changed.
func (d *driver) changedBytes(c *pb.Command) int {
	known := map[string]bool{}
	unknown := func() (size int) {
		for _, table := range []store.Table{store.LinkVisits, store.VisitArchive, store.VisitSums} {
			check.NoError(d.t, d.m.db.Scan(table, nil, nil, func(key, value []byte) bool {
				if row := string(key) + string(value); !known[row] {
					known[row], size = true, size+len(row)
				}
				return true
			}))
		}
		return size
	}
	unknown()
	d.ok(c)
	return unknown()
}

// Only a full backlog rewrites history.
func TestChangesLeaveHistoryAlone(t *testing.T) {
	const links = 20
	d := newDriver(t)
	d.apply(alias("busy"), retagged("busy", "x"))
	groups := pastDays(d.now, 365, "busy")
	for i := range links {
		d.apply(alias(fmt.Sprint("rare-", i)), retagged(fmt.Sprint("rare-", i), "x"))
		for month := range int64(6) {
			groups = append(groups, groupAt(d.now-month*30*oneDay, 1, fmt.Sprint("rare-", i)))
		}
	}
	d.ok(directly(1, groups...))
	large := 0
	for i := range links {
		for _, c := range []*pb.Command{directly(uint64(2+i), groupAt(d.now, 1, "busy")), deleteLink(fmt.Sprint("rare-", i))} {
			if d.changedBytes(c) > 1000 {
				large++
			}
		}
	}
	if large > 4 {
		t.Errorf("%d of %d changes wrote more than 1,000 bytes; want large <= 4", large, 2*links)
	}
	d.checkSums([]string{"busy"}, "", "x")
}

func TestLeadingReferrersAreExact(t *testing.T) {
	d, want := newDriver(t), map[string]uint64{}
	d.apply(alias("a"), retagged("a", "x"))
	site := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.1, 1, 5000)
	for batch := range uint64(300) {
		var groups []*pb.VisitGroup
		for range 10 {
			name := fmt.Sprint(site.Uint64(), ".example")
			groups = append(groups, referred(d.now, 1, name, "a"))
			want[name]++
		}
		d.ok(directly(batch+1, groups...))
	}
	span := d.periods(d.now/oneDay*oneDay, oneDay, 1)
	link, tag := check.Must(d.m.ReportVisits(VisitQuery{VisitRange: span, Link: "a"})), check.Must(d.m.ReportVisits(VisitQuery{VisitRange: span, Tag: "x"}))
	for _, got := range []map[string]uint64{link.Details.Referrers, link.AllTime.Referrers, tag.Details.Referrers} {
		check.Less(t, len(got), len(want)/4)
		for _, leader := range MostFirst(want)[:10] {
			check.Equal(t, got[leader.Name], leader.Count)
		}
	}
}

// The leader of all time is one of many names on each later day.
func TestALeadingReferrerLosesNothingLater(t *testing.T) {
	d := newDriver(t)
	d.ok(alias("a"))
	d.ok(directly(1, referred(d.now, 100, "steady.example", "a")))
	for day := range uint64(6) {
		d.now += oneDay
		groups := []*pb.VisitGroup{referred(d.now, 1, "steady.example", "a")}
		for i := range 150 {
			groups = append(groups, referred(d.now, 1, fmt.Sprint(day, "-", i, ".example"), "a"))
		}
		d.ok(directly(2+day, groups...))
		_, got, err := d.m.Visits("a")
		check.NoError(t, err)
		check.Equal(t, got.Referrers["steady.example"], 101+day)
		check.Greater(t, got.Referrers[""], 0)
		check.Less(t, len(got.Referrers), 130)
	}
}

// Two clusters get the same visits from version 10 on. One stays at version 11.
func TestReportsAreTheSameAfterTheUpgrade(t *testing.T) {
	old, d, random := driverOf(t, 10), driverOf(t, 10), rand.New(rand.NewPCG(7, 8))
	keys := []string{"a", "b", "c", "d"}
	apply := func(cmds ...*pb.Command) {
		old.now = d.now
		old.apply(cmds...)
		d.apply(cmds...)
	}
	reports := func(d *driver, start int64) string {
		all := []any{check.Must(d.m.TagTotals("", []string{"x", "y"}))}
		for _, q := range []VisitQuery{{}, {Tag: "x"}, {Link: "a"}, {Link: "b"}} {
			q.VisitRange = d.periods(start, oneDay, 20)
			report := check.Must(d.m.ReportVisits(q))
			keepPeriods(&report.AllTime.Hours, &report.AllTime.HourCounts, uint32(d.now/(60*minute))-VisitHours+1, VisitHours)
			all = append(all, report)
		}
		for _, top := range []bool{false, true} {
			for _, l := range check.Must(d.m.VisitedLinks(VisitedQuery{
				Range: d.periods(start, 5*oneDay, 1),
				Top:   top,
				Limit: 3,
			})).Links {
				all = append(all, l.Key, l.LinkCount)
			}
		}
		return fmt.Sprint(all)
	}
	apply(alias("a"), alias("b"), alias("c"), alias("d"))
	for step := range uint64(90) {
		d.now += random.Int64N(oneDay)
		var groups []*pb.VisitGroup
		for range 8 {
			g := referred(d.now-random.Int64N(oneDay)*int64(1+step%10/9*30), 1+random.Uint64N(9), fmt.Sprint(random.IntN(20)), keys[random.IntN(4)])
			g.Bot, g.Country = random.IntN(5) == 0, random.Uint32N(9)
			groups = append(groups, g)
		}
		apply(record(step+1, groups...), fold(3), retagged(keys[random.IntN(4)], []string{"x", "y"}[random.IntN(2)]))
		switch step {
		case 20:
			apply(raise(11))
		case 30:
			d.ok(raise(12))
		case 50, 75:
			d.restored(map[uint64]*driver{50: old, 75: d}[step].backup(), 0)
			old.restored(old.backup(), 0)
			for d.buildNext() || old.buildNext() {
			}
		}
		start := (d.now - random.Int64N(30*oneDay)) / 900_000 * 900_000
		check.Equal(t, reports(d, start), reports(old, start))
	}
}
