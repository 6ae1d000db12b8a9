package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// periods returns a range of periods with a length in milliseconds.
func (d *driver) periods(start, length int64, n int) VisitRange {
	span := VisitRange{Now: d.now / 1000}
	for i := range int64(n) + 1 {
		span.Edges = append(span.Edges, (start+i*length)/1000)
	}
	return span
}

func referred(now int64, count uint64, referrer string, keys ...string) *pb.VisitGroup {
	g := groupAt(now, count, keys...)
	g.Referrer = referrer
	return g
}

// pastDays returns a visit on each of the days before now. Thirty are too many for the row of a link.
func pastDays(now int64, days int, keys ...string) (groups []*pb.VisitGroup) {
	for day := range int64(days) {
		groups = append(groups, groupAt(now-(day+1)*oneDay, 1, keys...))
	}
	return groups
}

func directly(number uint64, groups ...*pb.VisitGroup) *pb.Command {
	return cmd(&pb.RecordVisits{Source: 7, Number: number, Links: groups, Direct: true})
}

// The test keeps every visit, and compares reports of random ranges with them. It has more referrers than fit.
func TestReportsFollowTheirLinks(t *testing.T) {
	d, replica, random := newDriver(t), newDriver(t), rand.New(rand.NewPCG(5, 6))
	keys, tags, seen := []string{"a", "b", "c", "d", "e", "f", "g", "h"}, []string{"", "x", "y"}, map[string][]*pb.VisitGroup{}
	apply := func(cmds ...*pb.Command) {
		replica.now = d.now
		d.apply(cmds...)
		replica.apply(cmds...)
	}
	for _, key := range keys {
		apply(alias(key))
	}
	compare := func(q VisitQuery) {
		want, names, people := make([]VisitCount, len(q.Edges)-1), map[string]uint64{}, uint64(0)
		got := check.Must(d.m.ReportVisits(q))
		for key, groups := range seen {
			if link := check.Must(d.m.Link(key)); q.Link != "" && key != q.Link ||
				q.Tag != "" && !slices.Contains(link.Tags, q.Tag) {
				continue
			}
			for _, g := range groups {
				at := int64(g.Quarter) * 900
				if i, _ := slices.BinarySearch(q.Edges, at+1); i > 0 && i < len(q.Edges) {
					if want[i-1].Visits += g.Counts[0]; g.Bot {
						want[i-1].Bots += g.Counts[0]
					}
				}
				if at >= got.Details.Since && at < got.Details.Before && !g.Bot {
					names[g.Referrer], people = names[g.Referrer]+g.Counts[0], people+g.Counts[0]
				}
			}
		}
		check.Equal(t, fmt.Sprint(got.Periods, got.Approximate, got.Details.People, got.Details.Countries["DE"], got.Details.Referrers[""]),
			fmt.Sprint(want, 0, people, people, names[""]))
		for name, count := range got.Details.Referrers {
			if count > names[name] {
				t.Fatalf("%+v: %d visits from %s, but there were only %d", q, count, name, names[name])
			}
		}
		if got := got.Details.Referrers["often.example"]; got+people/10 < names["often.example"] {
			t.Fatalf("%+v: %d of %d visits from a frequent referrer", q, got, names["often.example"])
		}
	}
	for step := range uint64(60) {
		d.now += random.Int64N(2 * oneDay)
		var groups []*pb.VisitGroup
		for range []int{5, 5, 5, 5, 5, 1200}[step%6] {
			late := []int64{0, 0, 0, random.Int64N(20 * oneDay)}[random.IntN(4)]
			referrer := []string{"", "often.example", fmt.Sprint(random.IntN(1000)), fmt.Sprint(random.IntN(1000))}[random.IntN(4)]
			key := keys[random.IntN(len(keys))]
			g := referred(d.now-late, 1+random.Uint64N(3), referrer, key)
			g.Bot = random.IntN(5) == 0
			groups, seen[key] = append(groups, g), append(seen[key], g)
		}
		apply(record(step+1, groups...))
		span := d.periods(d.now/900_000*900_000-random.Int64N(40*96)*900_000, (1+random.Int64N(400))*900_000, 20)
		apply(fold(2))
		d.verifyBackup()
		apply(fold(4096), retagged(keys[random.IntN(len(keys))], tags[1+random.IntN(2):]...))
		switch key := keys[random.IntN(len(keys))]; step % 20 {
		case 9:
			apply(cmd(&pb.DeleteVisits{Key: key}))
			delete(seen, key)
		case 19:
			apply(deleteLink(key))
			delete(seen, key)
			keys = slices.DeleteFunc(keys, func(k string) bool { return k == key })
			check.NoError(t, replica.m.Restore(bytes.NewReader(replica.stream())))
		}
		if step == 50 {
			check.Equal(t, replica.m.db.Applied(), d.m.db.Applied())
			d.restored(d.backup(), 0)
			for len(check.Must(d.m.IncompleteIndexes())) > 0 {
				d.ok(cmd(&pb.BuildIndex{Index: check.Must(d.m.IncompleteIndexes())[0]}))
			}
		}
		d.checkSums(keys, tags...)
		d.checkTop(keys, VisitRange{Now: span.Now, Edges: []int64{span.Edges[0], span.Edges[10]}})
		compare(VisitQuery{VisitRange: span, Link: keys[0]})
		compare(VisitQuery{VisitRange: span, Tag: tags[step%3]})
	}
	for _, key := range keys {
		d.ok(deleteLink(key))
	}
	check.Equal(t, d.count(store.VisitArchive)+d.count(store.VisitSums), 0)
}

// checkTop compares the top links with the reports of all links.
func (d *driver) checkTop(keys []string, span VisitRange) {
	d.t.Helper()
	var got, want []uint64
	for _, key := range keys {
		if visits := check.Must(d.m.ReportVisits(VisitQuery{VisitRange: span, Link: key})).Periods[0].Visits; visits > 0 {
			want = append(want, visits)
		}
	}
	for _, l := range slices.Backward(check.Must(d.m.VisitedLinks(VisitedQuery{Range: span, Top: true, Limit: 3})).Links) {
		got = append(got, l.InRange.Visits)
	}
	slices.Sort(want)
	check.Equal(d.t, fmt.Sprint(got), fmt.Sprint(want[max(0, len(want)-3):]))
}

// A sum has more room than a link. It must not keep names that the link can no longer take along.
func TestDisplacedNamesLeaveWithTheirLink(t *testing.T) {
	d := newDriver(t)
	groups := []*pb.VisitGroup{referred(d.now, 1, "", "b")}
	for i := range 150 {
		groups = append(groups, referred(d.now, 1, fmt.Sprint(i), "a"))
	}
	d.apply(alias("a"), alias("b"), directly(1, groups...))
	d.ok(deleteLink("a"))
	details := check.Must(d.m.ReportVisits(VisitQuery{VisitRange: d.periods(d.now/oneDay*oneDay, oneDay, 1)})).Details
	check.Equal(t, fmt.Sprint(details.People, details.Referrers), "1 map[:1]")
}

func TestReportsHaveTheJournal(t *testing.T) {
	d := journaled(t)
	bot := groupAt(d.now, 3, "a")
	bot.Bot = true
	d.ok(cmd(&pb.RecordVisits{
		Source: 7,
		Number: 3,
		Links:  []*pb.VisitGroup{bot},
		Missed: pastDays(d.now+oneDay, 40, ""),
	}))
	span := d.periods(d.now/900_000*900_000, 900_000, 1)
	span.WithoutBots = true
	for range 2 {
		var got []any
		for _, q := range []VisitQuery{{Link: "a"}, {}, {Unknown: true}} {
			q.VisitRange = span
			report := check.Must(d.m.ReportVisits(q))
			got = append(got, report.Periods, report.Approximate)
		}
		check.Equal(t, fmt.Sprint(got), "[[{14 3}] 0 [{25 3}] 0 [{1 0}] 0]")
		d.ok(fold(100))
	}
	d.ok(cmd(&pb.DeleteVisits{Missed: true}))
	check.Equal(t, d.count(store.VisitArchive), 0)
}

func TestReportsOfVisitsBeforeVersion11(t *testing.T) {
	d := driverOf(t, 10)
	today := d.now/oneDay*oneDay + oneDay
	d.now = today + 12*60*minute
	bot := groupAt(today+10*minute, 1, "a")
	bot.Bot = true
	d.apply(alias("a"), directly(1, groupAt(today-20*oneDay, 1000, "a"), groupAt(today+10*minute, 99, "a"), bot), record(2, groupAt(today+20*minute, 10, "a")))
	d.ok(raise(11))
	d.apply(record(3, groupAt(today+40*minute, 1, "a")), fold(10))
	const hour = 60 * minute
	people := d.periods(today, oneDay, 1)
	people.WithoutBots = true
	for _, c := range []struct {
		name string
		span VisitRange
		want string // the visits of each period, and the approximate ones
	}{
		{"days in UTC", d.periods(today-20*oneDay, 20*oneDay, 2), "[{1000 0} {111 0}] 0"},
		{"an old day in Tokyo", d.periods(today-20*oneDay-9*hour, oneDay, 2), "[{1000 0} {0 0}] 1000"},
		{"a recent day in Tokyo", d.periods(today-9*hour, oneDay, 1), "[{111 0}] 0"},
		{"two hours of an old day", d.periods(today-20*oneDay+11*hour, 2*hour, 1), "[{0 0}] 1000"},
		{"quarters", d.periods(today, 15*minute, 3), "[{0 0} {10 0} {1 0}] 100"},
		{"without bots", people, "[{111 0}] 100"},
	} {
		for _, link := range []string{"a", ""} {
			r := check.Must(d.m.ReportVisits(VisitQuery{VisitRange: c.span, Link: link}))
			if got := fmt.Sprint(r.Periods, r.Approximate); got != c.want || r.AllTime.Visits != 1111 {
				t.Errorf("%s of %q: %s, want %s", c.name, link, got, c.want)
			}
		}
	}
	details := check.Must(d.m.ReportVisits(VisitQuery{VisitRange: people})).Details
	check.Equal(t, [2]uint64{details.People, details.Undescribed}, [2]uint64{11, 100})
}

// A link with few visits has only its own row. That of a busy one stays small, even after a clock was far ahead.
func TestTimelinesAreBounded(t *testing.T) {
	d := newDriver(t)
	d.apply(alias("a"), directly(1, append(pastDays(d.now, 10, "a"), groupAt(d.now+300*oneDay, 1, "a"))...))
	check.Equal(t, d.count(store.VisitArchive), 0)
	quiet := d.m.Work(deleteLink("a"))
	d.ok(directly(2, pastDays(d.now, 600, "a")...))
	check.Equal(t, d.count(store.VisitArchive), 30+1) // and the past
	archive := d.allRows()[store.VisitArchive]
	d.ok(directly(3, groupAt(d.now, 1, "a")))
	check.Equal(t, fmt.Sprint(d.allRows()[store.VisitArchive]), fmt.Sprint(archive))
	check.Greater(t, d.m.Work(deleteLink("a")), quiet)
	each := d.m.WorkOfEach([]*pb.Command{deleteLink("0"), deleteLink("a"), deleteLink("b")})
	check.Equal(t, [3]int(each), [3]int{quiet, d.m.Work(deleteLink("a")), quiet})
	span := d.periods(d.now/oneDay*oneDay-(VisitDays-1)*oneDay, VisitDays*oneDay, 1)
	check.Equal(t, check.Must(d.m.ReportVisits(VisitQuery{VisitRange: span})).Details.People, uint64(VisitDays+10))
	for number := uint64(4); d.count(store.VisitSums) != 31 || d.hasBacklog(); number++ {
		check.Less(t, number, 300)
		d.ok(directly(number, groupAt(d.now, 1, "a")))
	}
}

// Visits must not go to the large rows of the archive until the day that a wrong clock has shown.
func TestTimelinesOutliveAWrongClock(t *testing.T) {
	d := newDriver(t)
	d.apply(alias("a"))
	now := d.now
	d.now += 300 * oneDay
	d.ok(directly(1, append(pastDays(now, 100, "a"), groupAt(d.now, 1, "a"))...))
	archive := fmt.Sprint(d.allRows()[store.VisitArchive])
	d.now = now
	d.ok(directly(2, groupAt(now, 1, "a")))
	check.Equal(t, fmt.Sprint(d.allRows()[store.VisitArchive]), archive)
	span := d.periods(now/oneDay*oneDay-100*oneDay, 101*oneDay, 1)
	check.Equal(t, check.Must(d.m.ReportVisits(VisitQuery{VisitRange: span, Link: "a"})).Details.People, uint64(101))
}

func TestVisitedLinks(t *testing.T) {
	d := newDriver(t)
	bot := groupAt(d.now, 50, "c")
	bot.Bot = true
	d.apply(addDomain(oneDomain), alias("a"), alias("b"), alias("c"), alias("d"), alias("e"), inDomain(oneDomain, alias("f")), retagged("b", "x"), retagged("d", "x"))
	d.ok(directly(1, append(pastDays(d.now, 100, "a", "d"), groupAt(d.now, 1, "a"), groupAt(d.now, 7, "b"), groupAt(d.now, 2, "c"), bot,
		groupAt(d.now, 5, LinkID(oneDomain, "f")))...))
	d.ok(buildIndex(perDomain | 0x0b))
	for _, c := range []struct {
		query  VisitedQuery
		people bool
		want   string
	}{
		{VisitedQuery{Top: true, Limit: 2}, false, "c 52, b 7"},
		{VisitedQuery{Top: true, Limit: 2}, true, "b 7, f 5"},
		{VisitedQuery{Top: true, Limit: 9, Domain: DefaultDomain}, true, "b 7, c 52, a 1"},
		{VisitedQuery{Top: true, Limit: 9, Tag: "x"}, false, "b 7"},
		{VisitedQuery{Limit: 2, Domain: DefaultDomain}, false, "a 1, b 7, c 52, d 0, e 0"},
	} {
		q := c.query
		q.Range = d.periods(d.now/oneDay*oneDay, oneDay, 1)
		q.WithoutBots = c.people
		var got []string
		for more := true; more; more = q.After != "" {
			page := check.Must(d.m.VisitedLinks(q))
			for _, l := range page.Links {
				got = append(got, fmt.Sprint(l.Key[len(l.Key)-1:], " ", l.InRange.Visits))
			}
			check.Equal(t, page.Unranked, uint64(0))
			q.After = page.Next
		}
		check.Equal(t, strings.Join(got, ", "), c.want)
	}
}

func TestTopLinksAmongManyOlderOnes(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs 10,000 links")
	}
	d, abroad := newDriver(t), LinkID(oneDomain, "abroad")
	create := []*pb.Command{addDomain(oneDomain), inDomain(oneDomain, alias("abroad")), alias("new"), alias("steady"), alias("crawled"), retagged("new", "x")}
	for i := range 10_001 {
		create = append(create, cmd(&pb.CreateLink{
			Alias:   fmt.Sprint("old-", i),
			Link:    &pb.Link{Url: "u", Tags: []string{"x"}},
			History: &pb.LinkHistory{TotalVisits: 100},
		}))
	}
	bots := groupAt(d.now, 50, "crawled")
	bots.Bot = true
	d.apply(append(create, cmd(&pb.RecordVisits{
		Source: 7,
		Number: 1,
		Direct: true,
		Missed: []*pb.VisitGroup{groupAt(d.now, 99, "")},
		Links:  append(pastDays(d.now, 60, "steady"), bots, groupAt(d.now, 5, "new"), groupAt(d.now, 7, abroad), groupAt(d.now, 3, "old-7")),
	}))...)
	d.ok(buildIndex(perDomain | 0x0b))
	stopped := make(chan struct{})
	close(stopped)
	for want, q := range map[string]VisitedQuery{
		"[steady 9 abroad 7 new 5 old-7 3] 0": {Limit: 9},
		"[steady 9 new 5] 0":                  {Limit: 2, Domain: DefaultDomain},
		"[new 5 old-7 3] 0":                   {Limit: 9, Tag: "x"},
		"[old-7 3] 103":                       {Limit: 9, Stop: stopped},
	} {
		q.Range = d.periods(d.now/oneDay*oneDay-9*oneDay, 10*oneDay, 1)
		q.Top, q.WithoutBots = true, true
		top := check.Must(d.m.VisitedLinks(q))
		var got []any
		for _, l := range top.Links {
			_, key := SplitID(l.Key)
			got = append(got, key, l.InRange.Visits)
		}
		check.Equal(t, fmt.Sprint(got, top.Unranked), want)
	}
	// Once most links lack the tag, its search does not read them. So it misses this damage.
	for i := range create {
		create[i] = alias(fmt.Sprint("plain-", i))
	}
	d.apply(create...)
	d.poke(store.LinkVisits, []byte("steady"), []byte{0xff})
	top := check.Must(d.m.VisitedLinks(VisitedQuery{
		Range: d.periods(d.now/oneDay*oneDay, oneDay, 1),
		Top:   true,
		Limit: 9,
		Tag:   "x",
	}))
	check.Equal(t, len(top.Links), 2)

	// The search reads no link that gets no place, and no more than the total of a row with too few visits. So it misses
	// this damage.
	d.poke(store.LinkVisits, []byte("steady"), nil)
	d.poke(store.Links, []byte("old-1"), []byte{0xff})
	d.poke(store.LinkVisits, []byte("quiet"), []byte{1 << 3, 1, 0xff})
	leading := check.Must(d.m.VisitedLinks(VisitedQuery{
		Range: d.periods(d.now/oneDay*oneDay, oneDay, 1),
		Top:   true,
		Limit: 1,
	}))
	check.Equal(t, leading.Links[0].Key, "crawled")
}

// Folds of 512 links, of which each has one of 20 tags. A busy link has had visits in each hour of 400 days.
func BenchmarkFoldVisits(b *testing.B) {
	for _, kind := range []struct {
		name         string
		links, hours int
	}{{"quiet", 20_000, 1}, {"busy", 64, VisitDays * 24}} {
		for _, version := range []uint32{11, Version} {
			b.Run(fmt.Sprint(kind.name, "/version ", version), func(b *testing.B) {
				d, keys := driverOf(b, version), make([]string, kind.links)
				d.options.CacheBytes, d.options.MemTableBytes = 0, 0
				d.reopen()
				var create []*pb.Command
				for i := range keys {
					keys[i] = fmt.Sprint("link-", i)
					create = append(create, cmd(&pb.CreateLink{Alias: keys[i], Link: &pb.Link{Url: "u", Tags: []string{fmt.Sprint("tag-", i%20)}}}))
				}
				d.apply(create...)
				var past []*pb.VisitGroup
				for hour := range int64(kind.hours) {
					past = append(past, referred(d.now-hour*60*minute, 1, fmt.Sprint(hour%20, ".example"), keys...))
				}
				d.ok(directly(1, past...))
				check.NoError(b, d.m.db.Flush())
				b.ReportAllocs()
				for b.Loop() {
					b.StopTimer()
					visited := make([]string, 512)
					for i := range visited {
						visited[i] = keys[rand.IntN(len(keys))]
					}
					d.ok(record(d.index, groupAt(d.now, 1, visited...)))
					entry := d.entry(fold(512))
					b.StartTimer()
					check.Must(d.m.Apply([]LogEntry{entry}))
				}
			})
		}
	}
}
