package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/changelog"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// follower maintains a table of links only from the changes.
type follower struct {
	t      tester
	watch  *LinkWatch
	table  map[string]*pb.Link
	seen   []Change
	stops  bool
	places []place // places at which a watch could be interrupted, recorded if stops is set
}

// place is a position in the log, with the number of changes seen and the table at that point.
type place struct {
	id    ChangeID
	seen  int
	table map[string]*pb.Link
}

// follow reads all available changes. It returns ErrWatchGone if the watch has ended.
func (f *follower) follow() (more <-chan struct{}, err error) {
	f.t.Helper()
	for {
		changes, more, err := f.watch.Next()
		if errors.Is(err, ErrWatchGone) {
			return nil, err
		}
		check.NoError(f.t, err)
		if more != nil {
			return more, nil
		}
		for _, c := range changes {
			f.take(c)
		}
	}
}

// take applies a change, after checking that it is possible for the link's previous state.
func (f *follower) take(c Change) {
	f.t.Helper()
	if n := len(f.seen); n > 0 && f.seen[n-1].ID.Compare(c.ID) >= 0 {
		f.t.Fatalf("change %v was received after %v", c.ID, f.seen[n-1].ID)
	}
	if was := f.table[c.Key]; (was == nil) != (c.Kind == LinkCreated) || (c.Link == nil) != (c.Kind == LinkDeleted) {
		f.t.Fatalf("%v of the link %v", c, was)
	}
	if f.seen = append(f.seen, c); c.Link == nil {
		delete(f.table, c.Key)
	} else {
		f.table[c.Key] = c.Link
	}
	if f.stops {
		f.stop(c.ID)
	}
}

func (f *follower) stop(at ChangeID) {
	f.places = append(f.places, place{at, len(f.seen), maps.Clone(f.table)})
}

// again starts a new watch from a list of the links, as clients do after ErrWatchGone.
func (f *follower) again(m *Machine) {
	f.t.Helper()
	var err error
	f.watch, err = m.Watch(Through(m.Applied()))
	check.NoError(f.t, err)
	list, err := m.List(ListQuery{Limit: math.MaxInt})
	page := list.Links
	check.NoError(f.t, err)
	f.table = map[string]*pb.Link{}
	for _, l := range page {
		f.table[l.Key] = l.Link
	}
}

func (f *follower) wantLinks(links map[string]*pb.Link) {
	f.t.Helper()
	live := 0
	for key, want := range links {
		if want.DeletedAt != 0 {
			continue
		}
		if live++; !proto.Equal(f.table[key], want) {
			f.t.Fatalf("link %s: the changes give %v, the table %v", key, f.table[key], want)
		}
	}
	check.Equal(f.t, len(f.table), live)
}

func equalChanges(t tester, got, want []Change) {
	t.Helper()
	check.Equal(t, len(got), len(want))
	for i, c := range got {
		if w := want[i]; c.ID.Compare(w.ID) != 0 || c.Kind != w.Kind || c.Key != w.Key || !proto.Equal(c.Link, w.Link) {
			t.Fatalf("got %v, want %v", c, w)
		}
	}
}

// Random logs: after every entry, the accumulated changes are equal to the table of links. Only a restore
// or a recovery ends a watch.
//
// A second replica applies the same log with other batches and restarts, and keeps few changes. For each
// place at which a watch may have been interrupted, it returns exactly the remaining changes or ErrWatchGone.
func TestChangesAreTheTable(t *testing.T) {
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	t.Parallel()
	gone, resumed := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(evenly(t))
		w.backups = &backups{}
		if w.chance(8, "recovers") {
			w.recovery = 1 + w.draw(60, "recovery")
		}
		d, other := emptyDriver(t), emptyDriver(t)
		defer func() {
			d.close()
			other.close()
		}()
		w.backups.take = d.backup
		f := &follower{t: t, stops: true}
		f.again(d.m)
		var batch []LogEntry
		small := func() { other.resizeChangeLog(300, 6) }
		small()
		for more := times(10 + w.draw(50, "entries")); more(); {
			e, want := w.next()
			entry := encodeEntry(w.index, w.term, e)
			_, err := d.m.Apply([]LogEntry{entry})
			check.NoError(t, err)
			replaced := false
			for _, r := range want {
				replaced = replaced || r.Code == pb.Code_OK && r.Restored != nil && r.Index == w.index
			}
			seen := len(f.seen)
			if _, err := f.follow(); (err != nil) != replaced {
				t.Fatalf("replaced: %v, the watch ended with %v", replaced, err)
			} else if err != nil {
				f.again(d.m)
			}
			f.wantLinks(w.model.Links)
			for _, c := range f.seen[seen:] {
				check.Equal(t, c.ID.Index, w.index)
			}
			check.Equal(t, f.watch.After().Compare(Through(w.index)), 0)
			f.stop(f.watch.After())
			if batch = append(batch, entry); w.chance(3, "apply") {
				_, err := other.m.Apply(batch)
				check.NoError(t, err)
				batch = nil
			}
			if w.chance(40, "restart") {
				other.reopen()
				small()
			}
		}
		_, err := other.m.Apply(batch)
		check.NoError(t, err)
		for i, p := range f.places {
			watch, err := other.m.Watch(p.id)
			if errors.Is(err, ErrWatchGone) && i < len(f.places)-1 {
				gone++
				continue
			}
			check.NoError(t, err)
			resumed++
			rest := &follower{t: t, watch: watch, table: p.table}
			_, err = rest.follow()
			check.NoError(t, err)
			equalChanges(t, rest.seen, f.seen[p.seen:])
			rest.wantLinks(w.model.Links)
		}
	})
	if gone == 0 || resumed == 0 {
		t.Errorf("%d places were gone, %d were not: the test has proved nothing; want some of each",
			gone, resumed)
	}
}

// Commands that do not change a link produce no change.
func TestNoChangeOfLinks(t *testing.T) {
	d := newDriver(t)
	once := idempotent(request(alias("once"), 1, 1, 1), "k")
	limited := cmd(&pb.CreateLink{Alias: "limited", Link: &pb.Link{Url: "http://l/", MaxVisits: 1}})
	d.apply(once, alias("twice"), limited)
	watch, err := d.m.Watch(ChangeID{})
	check.NoError(t, err)
	again := proto.CloneOf(once)
	again.Request.Seq = 2
	d.apply(once, again, alias("twice"), deleteLink("none"), d.generated(wide, 9, 9),
		cmd(&pb.UpdateLink{Key: "none"}), cmd(&pb.VisitLink{Key: "twice"}), cmd(&pb.VisitLink{Key: "none"}),
		cmd(&pb.CreateLink{FindIfExists: true, Link: &pb.Link{Url: "https://example.com/twice"}}),
		cmd(&pb.AddVisits{Links: []*pb.LinkVisits{{Key: "twice", Visits: &pb.Visits{Visits: 3}}}}), generate(digits, 10))
	changes, more, err := watch.Next()
	check.NoError(t, err)
	if more == nil {
		t.Errorf("changes: %v", changes)
	}
	d.apply(cmd(&pb.VisitLink{Key: "limited"}), cmd(&pb.VisitLink{Key: "limited"})) // the second is refused
	changes, _, err = watch.Next()
	check.NoError(t, err)
	equalChanges(t, changes, []Change{{
		ID:   Through(d.index),
		Kind: LinkChanged,
		Key:  "limited",
		Link: d.link("limited"),
	}})
}

// The first entry after an expired link is due deletes it.
func TestTheBurialOfALinkIsAChange(t *testing.T) {
	d := newDriver(t)
	d.ok(keep(DefaultRetention, false))
	d.ok(cmd(&pb.CreateLink{Alias: "short", Ttl: minute, Link: &pb.Link{Url: "http://s/"}}))
	watch, err := d.m.Watch(ChangeID{})
	check.NoError(t, err)
	d.now += 2 * minute
	d.apply()
	_, more, err := watch.Next()
	check.NoError(t, err)
	if more == nil {
		t.Error("the expiry of the link was reported as a change")
	}
	d.now += ExpiredKept.Milliseconds()
	d.goOn()
	d.apply(alias("another"))
	changes, _, err := watch.Next()
	check.NoError(t, err)
	equalChanges(t, changes, []Change{
		{ID: ChangeID{Index: d.index}, Kind: LinkCreated, Key: "another", Link: d.link("another")},
		{ID: Through(d.index), Kind: LinkDeleted, Key: "short", Link: nil}})
}

// A watcher that does not read falls behind and gets an error, while others continue.
func TestASlowWatcherFallsBehind(t *testing.T) {
	d := newDriver(t)
	d.resizeChangeLog(4<<10, 10)
	slow, err := d.m.Watch(ChangeID{})
	check.NoError(t, err)
	quick := &follower{t: t}
	quick.again(d.m)
	start := d.index
	const links = 3000
	for i := 0; i < links; i += 100 {
		var cmds []*pb.Command
		for j := range 100 {
			cmds = append(cmds, alias(fmt.Sprint("link-", i+j)))
		}
		d.apply(cmds...)
		_, err := quick.follow()
		check.NoError(t, err)
	}
	check.Equal(t, len(quick.table), links)
	if _, _, err := slow.Next(); !errors.Is(err, ErrWatchGone) {
		t.Errorf("got %v, want ErrWatchGone", err)
	}
	if _, err := d.m.Watch(Through(start)); !errors.Is(err, ErrWatchGone) {
		t.Errorf("got %v, want ErrWatchGone", err)
	}
}

// Watchers read while entries are applied. Every change that they receive is already in the store.
func TestWatchersFollowConcurrently(t *testing.T) {
	d := newDriver(t)
	d.resizeChangeLog(500, changeChunksKept)
	var all sync.WaitGroup
	const links = 400
	for range 4 {
		f := &follower{t: t}
		f.again(d.m)
		all.Go(func() {
			for told := 0; ; {
				more, err := f.follow()
				for ; err == nil && told < len(f.seen); told++ {
					_, err = d.m.Link(f.seen[told].Key)
				}
				if err != nil {
					t.Error(err)
				}
				if err != nil || len(f.seen) == links {
					return
				}
				<-more
			}
		})
	}
	for i := range links {
		d.apply(alias(fmt.Sprint("link-", i)))
	}
	all.Wait()
}

// Installing a snapshot ends the watches that have not reached its end, even if no link has changed
// yet. The others continue.
func TestASnapshotEndsWatches(t *testing.T) {
	ahead, d := newDriver(t), newDriver(t)
	waiting, err := d.m.Watch(ChangeID{})
	check.NoError(t, err)
	_, more, err := waiting.Next()
	check.NoError(t, err)
	ahead.ok(alias("one"))
	ahead.ok(alias("two"))
	check.NoError(t, d.m.Restore(bytes.NewReader(ahead.stream())))
	<-more
	if _, _, err := waiting.Next(); !errors.Is(err, ErrWatchGone) {
		t.Errorf("got %v, want ErrWatchGone", err)
	}
	if _, err := d.m.Watch(Through(ahead.index - 1)); !errors.Is(err, ErrWatchGone) {
		t.Errorf("got %v, want ErrWatchGone", err)
	}
	watch, err := d.m.Watch(Through(ahead.index))
	check.NoError(t, err)
	check.NoError(t, d.m.Restore(bytes.NewReader(ahead.stream())))
	d.index = ahead.index
	d.ok(alias("three"))
	changes, _, err := watch.Next()
	check.NoError(t, err)
	equalChanges(t, changes, []Change{{ID: Through(d.index), Kind: LinkCreated, Key: "three", Link: d.link("three")}})
}

// resizeChangeLog replaces the machine by one with another change log, as a restart does.
func (d *driver) resizeChangeLog(chunkSize, keep int) {
	var err error
	d.m, err = newMachine(d.m.db, changelog.New(chunkSize, keep))
	check.NoError(d.t, err)
}
