package fsm

import (
	"errors"
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func limited(alias string, link *pb.Link) *pb.Command {
	link.Url = "https://a.example/"
	return cmd(&pb.CreateLink{Alias: alias, Link: link})
}

func visit(key string) *pb.Command { return cmd(&pb.VisitLink{Key: key}) }

func limitVisits(key string, limit uint64) *pb.Command {
	return cmd(&pb.UpdateLink{Key: key, MaxVisits: &limit})
}

func TestALinkHasExactlyItsVisits(t *testing.T) {
	d := newDriver(t)
	d.refused(pb.Code_LINK_NOT_FOUND, visit("a"))
	d.ok(limited("a", &pb.Link{MaxVisits: 3, Visits: 2})) // the machine ignores the given number of visits
	d.link("a")                                           // adds the link to the cache
	for n := range uint64(3) {
		check.Equal(t, d.ok(visit("a")).Link.Visits, n+1)
		check.Equal(t, d.link("a").Visits, n+1)
	}
	d.refused(pb.Code_LINK_USED_UP, visit("a"))
	d.ok(limitVisits("a", 4))
	d.ok(visit("a"))
	d.refused(pb.Code_LINK_USED_UP, visit("a"))
	d.ok(limitVisits("a", 0))
	check.Equal(t, d.ok(visit("a")).Link.Visits, uint64(4)) // without a limit, visits are not counted
	d.ok(deleteLink("a"))
	d.refused(pb.Code_LINK_NOT_FOUND, visit("a"))
}

func TestANewVisitLimitRestartsTheCount(t *testing.T) {
	for set, want := range map[uint32]uint64{cmdset.RestartedVisits - 1: 2, cmdset.RestartedVisits: 0} {
		d := driverOf(t, set)
		d.ok(limited("a", &pb.Link{MaxVisits: 2}))
		d.ok(visit("a"))
		d.ok(visit("a"))

		// Repeating or changing a limit keeps the count.
		check.Equal(t, d.ok(limitVisits("a", 2)).Link.Visits, uint64(2))
		check.Equal(t, d.ok(limitVisits("a", 3)).Link.Visits, uint64(2))

		d.ok(limitVisits("a", 0))
		check.Equal(t, d.ok(limitVisits("a", 3)).Link.Visits, want)
		check.Equal(t, d.ok(visit("a")).Link.Visits, want+1)
	}
}

// An admin has removed the limit of a one-time link by mistake, and restores the link from a backup.
func TestARestoredVisitLimitKeepsTheCount(t *testing.T) {
	d := newDriver(t)
	d.ok(limited("a", &pb.Link{MaxVisits: 1}))
	d.ok(visit("a"))
	d.ok(limitVisits("a", 0))

	restore := limitVisits("a", 1)
	restore.GetUpdateLink().AllowExpired = true
	check.Equal(t, d.ok(restore).Link.Visits, uint64(1))
}

// A visit whose response was lost counts once.
func TestARepeatedVisitCountsOnce(t *testing.T) {
	d := newDriver(t)
	d.ok(limited("a", &pb.Link{MaxVisits: 3}))
	first := d.ok(request(visit("a"), 1, 1, 1))
	if again := d.ok(request(visit("a"), 1, 1, 1)); !proto.Equal(first, again) {
		t.Errorf("%v, then %v", first, again)
	}
	check.Equal(t, d.link("a").Visits, uint64(1))
}

func TestALinkRedirectsWithinItsTimes(t *testing.T) {
	d := newDriver(t)
	for _, never := range []*pb.Link{
		{ExpiresAt: d.now}, {ExpiresAt: 1}, {ExpiresAt: d.now + 10, NotBefore: d.now + 10},
	} {
		d.refused(pb.Code_LINK_TIMES, limited("a", never))
	}
	d.refused(pb.Code_LINK_TIMES, cmd(&pb.CreateLink{Alias: "a", Link: &pb.Link{}, Ttl: -1}))
	d.ok(limited("a", &pb.Link{NotBefore: d.now + 10, ExpiresAt: d.now + 20, MaxVisits: 9}))
	for ms, want := range map[int64]error{
		0: ErrLinkNotYet, 9: ErrLinkNotYet, 10: nil, 19: nil, 20: ErrLinkExpired, 21: ErrLinkExpired,
	} {
		if got := Unusable(d.link("a"), d.now+ms); !errors.Is(got, want) {
			t.Errorf("after %d ms: %v, want %v", ms, got, want)
		}
	}
	d.refused(pb.Code_LINK_NOT_YET, visit("a"))
	d.now += 10
	d.ok(visit("a"))
	d.now += 10
	d.refused(pb.Code_LINK_EXPIRED, visit("a"))
	d.refused(pb.Code_LINK_TIMES, cmd(&pb.UpdateLink{Key: "a", Ttl: proto.Int64(0)}))
	d.ok(cmd(&pb.UpdateLink{Key: "a", Title: proto.String("t")})) // an expired link can be changed
	d.ok(cmd(&pb.UpdateLink{Key: "a", Ttl: proto.Int64(5)}))
	d.ok(visit("a"))
	check.Equal(t, d.link("a").ExpiresAt, d.now+5)
}

func TestAnExpiredLinkIsBuriedAfterAMonth(t *testing.T) {
	d := newDriver(t)
	d.ok(keep(DefaultRetention, false))
	d.findURL("none") // creates the URL index
	for i := range 30 {
		d.ok(cmd(&pb.CreateLink{
			Alias: fmt.Sprint("k", i),
			Link:  &pb.Link{Url: "u", Tags: []string{"x"}},
			Ttl:   int64(i + 1),
		}))
	}
	d.ok(cmd(&pb.CreateLink{Alias: "stays", Link: &pb.Link{Url: "u", Tags: []string{"x"}}}))
	d.ok(cmd(&pb.CreateLink{Alias: "longer", Link: &pb.Link{Url: "u"}, Ttl: 1}))
	d.now += ExpiredKept.Milliseconds()
	d.ok(cmd(&pb.UpdateLink{Key: "longer", ExpiresAt: proto.Int64(0)})) // just before it would be deleted
	d.now += 100
	d.goOn()
	d.goOn()
	for range 5 {
		d.apply()
	}
	state, err := d.m.State()
	check.NoError(t, err)
	check.Equal(t, state.Links, uint64(2))
	check.Equal(t, d.count(store.LinkExpiry), 0)
	check.Equal(t, d.count(store.LinkURLs), 2)
	check.Equal(t, d.count(store.LinkTags), 1)
	if _, err := d.m.Link("k7"); !errors.Is(err, ErrLinkExpired) || errors.Is(err, ErrLinkNotFound) {
		t.Errorf("got %v, want ErrLinkExpired and not ErrLinkNotFound", err)
	}
	d.refused(pb.Code_ALIAS_TAKEN, alias("k7"))
	d.refused(pb.Code_LINK_NOT_FOUND, cmd(&pb.UpdateLink{Key: "k7"}))
}

// Each entry deletes only a few expired links, so a large number of them does not block other commands.
func TestBuryingIsSpreadOverEntries(t *testing.T) {
	d := newDriver(t)
	d.ok(keep(DefaultRetention, false))
	for i := range 100 {
		d.ok(cmd(&pb.CreateLink{Alias: fmt.Sprint("k", i), Link: &pb.Link{Url: "u"}, Ttl: 1}))
	}
	d.now += ExpiredKept.Milliseconds() + 1000
	d.goOn()
	before := d.count(store.LinkExpiry)
	d.apply()
	check.Equal(t, before-d.count(store.LinkExpiry), 8)
}

// Deleted rows stay on disk for a while, so a sweep starts where the previous one ended. The test puts a row
// back below that position to check this.
func TestASweepPassesNoDeletedRows(t *testing.T) {
	d := newDriver(t)
	d.ok(keep(DefaultRetention, false))
	var commands []*pb.Command
	for i := range 200 {
		commands = append(commands, cmd(&pb.CreateLink{
			Alias: fmt.Sprint("k", i),
			Link:  &pb.Link{Url: "u"},
			Ttl:   minute,
		}))
	}
	d.apply(commands...)
	d.ok(cmd(&pb.CreateLink{Alias: "later", Link: &pb.Link{Url: "u"}, Ttl: ExpiredKept.Milliseconds()}))
	d.now += minute + ExpiredKept.Milliseconds()
	d.goOn()
	for range 200 / 8 {
		d.apply()
	}
	check.Equal(t, d.count(store.LinkExpiry), 1)
	d.wantNoDeletedRowsPassed(store.LinkExpiry)
}

func TestFindIfExists(t *testing.T) {
	d := newDriver(t)
	d.findURL("none") // creates the URL index
	d.ok(generate(digits, 30))
	id := d.ok(lease(digits, 10)).Grants[0].Lease
	wanted := func(edit func(*pb.CreateLink)) *pb.Command {
		op := &pb.CreateLink{FindIfExists: true, Keyspace: digits, Link: &pb.Link{Url: "u", Tags: []string{"x"}}}
		if edit != nil {
			edit(op)
		}
		return cmd(op)
	}
	d.refused(pb.Code_GENERATED_KEY_BOUND, wanted(nil)) // there is no such link, so the leader must send a key
	first := d.ok(d.generatedFor(wanted(nil), id, 0))
	check.False(t, first.Found, "an existing link was found")
	for name, edit := range map[string]func(*pb.CreateLink){
		"same":             nil,
		"without tag":      func(op *pb.CreateLink) { op.Link.Tags = nil },
		"302 said":         func(op *pb.CreateLink) { op.Link.Redirect = 302 },
		"another title":    func(op *pb.CreateLink) { op.Link.Title = "t" },
		"under its name":   func(op *pb.CreateLink) { op.Alias = first.Key },
		"as one was taken": func(op *pb.CreateLink) { op.TakenKey = first.Key },
	} {
		if r := d.ok(wanted(edit)); r.Key != first.Key || !r.Found {
			t.Errorf("%s: got %v, want Key = %q and Found = true", name, r, first.Key)
		}
	}
	for name, edit := range map[string]func(*pb.CreateLink){
		"another URL":  func(op *pb.CreateLink) { op.Link.Url = "u2" },
		"another tag":  func(op *pb.CreateLink) { op.Link.Tags = []string{"x", "y"} },
		"permanently":  func(op *pb.CreateLink) { op.Link.Redirect = 301 },
		"with an end":  func(op *pb.CreateLink) { op.Link.ExpiresAt = d.now + 1000 },
		"with visits":  func(op *pb.CreateLink) { op.Link.MaxVisits = 1 },
		"with a start": func(op *pb.CreateLink) { op.Link.NotBefore = 1 },
	} {
		if r := d.do(wanted(edit)); r.Code != pb.Code_GENERATED_KEY_BOUND {
			t.Errorf("%s: got %v, want Code = %v", name, r, pb.Code_GENERATED_KEY_BOUND)
		}
	}
	d.refused(pb.Code_ALIAS_TAKEN, wanted(func(op *pb.CreateLink) { op.Alias, op.Link.Url = first.Key, "u2" }))
	d.ok(cmd(&pb.UpdateLink{Key: first.Key, Url: proto.String("u2")}))
	d.refused(pb.Code_GENERATED_KEY_BOUND, wanted(nil))
	d.ok(wanted(func(op *pb.CreateLink) { op.Link.Url = "u2" }))
	d.ok(deleteLink(first.Key))
	d.refused(pb.Code_GENERATED_KEY_BOUND, wanted(func(op *pb.CreateLink) { op.Link.Url = "u2" }))
	check.Equal(t, d.count(store.LinkURLs), 0)
}

// generatedFor sets the key at a position in a command that creates a link.
func (d *driver) generatedFor(c *pb.Command, lease, pos uint64) *pb.Command {
	c.GetCreateLink().Generated = d.generated(digits, lease, pos).GetCreateLink().Generated
	return c
}
