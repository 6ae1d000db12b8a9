package fsm

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// erasurePeriods returns the first and the last time of each period of changes.
func (d *driver) erasurePeriods() (times [][2]int64) {
	for _, p := range d.m.ErasurePeriods() {
		times = append(times, [2]int64{p.First, p.Last})
	}
	return times
}

func TestP17_ChangesAreRecordedByTheDay(t *testing.T) {
	d := newDriver(t)
	d.apply(alias("a"), alias("b"), alias("c"), cmd(&pb.UpdateLink{Key: "a", Paused: new(true)}))
	check.DeepEqual(t, d.erasurePeriods(), nil)

	start := d.now
	d.ok(deleteLink("a"))
	d.now += oneDay - 1
	d.ok(cmd(&pb.UpdateLink{Key: "b", Title: new("other")}))
	d.now++
	d.ok(deleteLink("b"))
	d.reopen()
	check.DeepEqual(t, d.erasurePeriods(), [][2]int64{{start, d.now - 1}, {d.now, d.now}})

	// Old periods are merged, so the list stays short, and still has the first change.
	for range 20 {
		d.now += oneDay
		d.ok(cmd(&pb.UpdateLink{Key: "c", Title: new(fmt.Sprint(d.now))}))
	}
	check.Equal(t, len(d.erasurePeriods()), 11)
	check.Equal(t, d.erasurePeriods()[0], [2]int64{start, d.now - 10*oneDay})

	// A change by a clock that was ahead would not be due for a long time.
	d.now = start
	d.ok(cmd(&pb.SetClock{Time: d.now}))
	check.Equal(t, d.erasurePeriods()[10], [2]int64{start, start})
}

// The erasure for a deletion passes over the events that still wait, so their removal needs another one.
func TestP17_RemovingOldEventsIsAChange(t *testing.T) {
	removals := map[string]*pb.Command{
		"discarded":       cmd(&pb.PutWebhook{Id: "hook", Discard: true}),
		"webhook deleted": cmd(&pb.DeleteWebhook{Id: "hook"}),
	}
	for name, removal := range removals {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			d.apply(addWebhook("hook", allEvents), alias("a"), deleteLink("a"))
			deleted := d.now

			d.now += 10 * oneDay
			d.ok(removal)
			check.DeepEqual(t, d.erasurePeriods(), [][2]int64{{deleted, deleted}, {d.now, d.now}})
		})
	}
}

func TestP17_AnUpgradeAssumesEarlierChanges(t *testing.T) {
	upgraded := func(commands ...*pb.Command) *driver {
		d := driverOf(t, cmdset.Erasure-1)
		d.apply(commands...)
		check.DeepEqual(t, d.erasurePeriods(), nil)

		d.index++
		raise := &pb.Entry{Version: Version, Time: d.now, Commands: []*pb.Command{cmd(&pb.RaiseVersion{Version: Version})}}
		check.Must(d.m.Apply([]LogEntry{encodeEntry(d.index, d.term, raise)}))
		return d
	}
	shows := func(d *driver) bool { return check.Must(d.m.ShowsChangedLinks(t.Context())) }

	check.DeepEqual(t, upgraded(generate(digits, 1)).erasurePeriods(), nil)

	d := upgraded(alias("a"))
	check.DeepEqual(t, d.erasurePeriods(), [][2]int64{{0, d.now}})
	check.False(t, shows(d), "a state with an untouched link shows a change")
	check.True(t, shows(upgraded(alias("a"), alias("b"), deleteLink("b"))), "the state shows a deletion")
	check.True(t, shows(upgraded(alias("a"), cmd(&pb.UpdateLink{Key: "a", Title: new("other")}))), "the state shows an edit")
}

// A generated key outside the default domain has a marker row, which looks like a deleted link.
func TestP17_ALinkInADomainShowsNoChange(t *testing.T) {
	d := driverWithDomains(t)
	d.ok(generate(wide, 1))
	g := d.ok(lease(wide, 1)).Grants[0]
	key := d.ok(inDomain(oneDomain, d.generated(wide, g.Lease, g.From))).Key
	check.False(t, check.Must(d.m.ShowsChangedLinks(t.Context())), "a state with an untouched link shows a change")

	d.ok(deleteLink(key))
	check.True(t, check.Must(d.m.ShowsChangedLinks(t.Context())), "the state shows a deletion")
}

func TestP17_ARestoreCountsTheDeletedLinksThatItBringsBack(t *testing.T) {
	d := newDriver(t)
	d.apply(alias("kept"), alias("back"), alias("deleted-before"), deleteLink("deleted-before"))
	file := d.backup()
	d.apply(deleteLink("back"), alias("later"), deleteLink("later"))

	d.now += 2 * oneDay
	check.Equal(t, d.restored(file, 0).LinksUndeleted, 1)
	check.Equal(t, d.erasurePeriods()[1], [2]int64{d.now, d.now})
}
