package bench

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// reads measures lists and reports. The cluster must still be as it was generated.
func (k *tasks) reads() {
	first := k.past.links[0]
	tagged := func(l agedLink) bool { return l.tag == first.tag }
	owned := func(l agedLink) bool { return l.rank%owners == 0 }
	newest := func(l agedLink) int { return l.rank }
	year := func(l agedLink) int { return l.people }
	week := func(l agedLink) int { return l.lastWeek }
	settle(pidsOf(k.kgs())...)
	heading("request", "first, ms", "median, ms", "CPU of all nodes, ms")
	k.timeRead("100 newest links", k.list(client.LinkQuery{Order: client.OrderNewest}, agedLink.any, newest))
	k.timeRead("100 newest links of an owner", k.list(client.LinkQuery{Order: client.OrderNewest, Owner: first.owner()}, owned, newest))
	k.timeRead("100 most visited links", k.list(client.LinkQuery{Order: client.OrderVisits}, agedLink.any, agedLink.total))
	k.timeRead("100 most visited links of a tag", k.list(client.LinkQuery{Order: client.OrderVisits, Tag: first.tag}, tagged, agedLink.total))
	k.timeRead("All tags", k.tags())
	k.timeRead("Report of a year: the busiest link", k.linkReport(first))
	k.timeRead("Report of a year: a tag", k.report(k.api, first.tag, tagged))
	k.timeRead("Report of a year: all links", k.report(k.api, "", agedLink.any))
	k.timeRead("Top 10 of a week", k.top("", 7, agedLink.any, week))
	k.timeRead("Top 10 of a year", k.top("", 365, agedLink.any, year))
	k.timeRead("Top 10 of a week in a tag", k.top(first.tag, 7, tagged, week))
}

func (k *tasks) timeRead(what string, read func()) {
	meter, times := startCPUMeter(pidsOf(k.kgs())...), make([]float64, 3)
	for i := range times {
		start := time.Now()
		read()
		times[i] = 1000 * time.Since(start).Seconds()
	}
	printRow(what, times[0], median(times), 1000*meter.used().Seconds()/float64(len(times)))
}

func (k *tasks) expect(what string, got, want any) {
	if !reflect.DeepEqual(got, want) {
		k.t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func (l agedLink) total() int { return l.people + l.bots + l.imported }

// best returns the highest scores of the matching links, and all links that have one of them.
func (h *history) best(count int, matches func(agedLink) bool, score func(agedLink) int) (scores []int, byKey map[string]agedLink) {
	for _, l := range h.links {
		if matches(l) {
			scores = append(scores, score(l))
		}
	}
	slices.SortFunc(scores, func(a, b int) int { return cmp.Compare(b, a) })
	scores, byKey = scores[:min(count, len(scores))], map[string]agedLink{}
	for _, l := range h.links {
		if matches(l) && score(l) >= scores[len(scores)-1] {
			byKey[l.key] = l
		}
	}
	return scores, byKey
}

// lastDays selects the end of the history. The visits of the benchmark itself are later.
func (h *history) lastDays(days time.Duration) client.VisitQuery {
	return client.VisitQuery{Since: h.end.Add(-days * day), Before: h.end, Bots: client.ExcludeBots}
}

// The following methods work out an answer, and return a function that asks kgs and compares.

func (k *tasks) list(q client.LinkQuery, matches func(agedLink) bool, score func(agedLink) int) func() {
	want, byKey := k.past.best(100, matches, score)
	q.WithVisits, q.WithTotal = true, true
	return func() {
		var got []int
		for page, err := range k.api.LinkPages(k.ctx, q) {
			k.must(err)
			for _, l := range page.Links[:min(len(page.Links), len(want)-len(got))] {
				got = append(got, score(byKey[l.Key]))
				k.expect("visits of "+l.Key, *l.TotalVisits, byKey[l.Key].total())
			}
			if len(got) == len(want) {
				break
			}
		}
		k.expect("order "+q.Order, got, want)
	}
}

func (k *tasks) tags() func() {
	want := map[string]int{campaign: k.past.sum(agedLink.inCampaign).links}
	for _, l := range k.past.links {
		want[l.tag]++
	}
	return func() {
		got := map[string]int{}
		for page, err := range k.api.TagPages(k.ctx, client.TagQuery{Limit: 1000}) {
			k.must(err)
			for _, tag := range page.Tags {
				got[tag.Tag] += tag.Links
			}
		}
		k.expect("tags", got, want)
	}
}

func (k *tasks) top(tag string, days time.Duration, matches func(agedLink) bool, score func(agedLink) int) func() {
	want, byKey := k.past.best(10, func(l agedLink) bool { return matches(l) && score(l) > 0 }, score)
	return func() {
		top, err := k.api.TopLinks(k.ctx, tag, k.past.lastDays(days), 10)
		k.must(err)
		var got []int
		for _, l := range top.Links {
			got = append(got, l.Visits)
			k.expect("visits of the top link "+l.Key, l.Visits, score(byKey[l.Key]))
		}
		k.expect("top links", got, want)
		k.expect("unranked", top.Unranked, 0)
	}
}

func (k *tasks) report(api *client.Client, tag string, matches func(agedLink) bool) func() {
	want := k.past.sum(matches)
	return func() {
		got, err := api.Visits(k.ctx, tag, k.past.lastDays(365))
		k.must(err)
		k.expectReport(cmp.Or(tag, "all links"), got, want)
	}
}

func (k *tasks) linkReport(l agedLink) func() {
	return func() {
		got, err := k.api.LinkVisits(k.ctx, l.key, k.past.lastDays(365))
		k.must(err)
		k.expectReport(l.key, got, l.visitCounts)
	}
}

func (k *tasks) expectReport(of string, report client.VisitReport, want visitCounts) {
	got := visitCounts{links: want.links, people: report.Visits, bots: report.Bots}
	for _, p := range report.Periods[len(report.Periods)-7:] {
		got.lastWeek += p.Visits
	}
	for _, referrer := range report.Details.Referrers {
		if referrer.Name == leadingSite {
			got.referred = referrer.Visits
		}
	}
	k.expect("report of "+of, got, want)
}
