package fsm

import (
	"errors"
	"math"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// withCampaigns lets some commands pause links or name targets for them, and replaces a few with SetRetention.
func (w *world) withCampaigns(c *pb.Command) *pb.Command {
	if w.model.State.Version < 11 {
		return c
	}
	switch {
	case c.GetCreateLink().GetLink() != nil:
		c.GetCreateLink().Link.Paused = w.chance(6, "paused")
	case c.GetUpdateLink() != nil:
		c.GetUpdateLink().Paused = pick(w, []*bool{nil, nil, new(true), new(false)}, "pauses")
	case c.GetPutDomain() != nil:
		targets := []*string{nil, new(""), new("https://a.example/")}
		c.GetPutDomain().ExpiredUrl, c.GetPutDomain().PausedUrl = pick(w, targets, "expired target"), pick(w, targets, "paused target")
	case w.model.State.Version >= cmdset.LinkExpiry && w.chance(20, "expiry of links"):
		if w.chance(3, "short retention") {
			return keep(pick(w, []Retention{ShortestRetention - 1, ShortestRetention}, "kept"), w.chance(2, "force"))
		}
		return cmd(&pb.ExpireLinks{
			Limit: pick(w, []uint32{0, 1, 2, math.MaxUint32}, "limit"),
			DueBy: pick(w, []int64{0, -1, w.model.State.Clock, math.MaxInt64}, "due by"),
		})
	case w.chance(40, "retention"):
		kept := pick(w, []Retention{0, DefaultRetention, DefaultRetention, 2 * DefaultRetention, LongestRetention + 1, KeptForever}, "kept")
		return keep(kept, w.chance(2, "force"))
	}
	return c
}

func keep(kept Retention, force bool) *pb.Command {
	return cmd(&pb.SetRetention{ExpiredKept: int64(kept), Force: force})
}

// pass advances the clock, and applies the entries after which due links are gone.
func (d *driver) pass(days int64) {
	d.now += days * oneDay
	for range 3 {
		d.apply()
		d.now += 61 * minute
	}
}

func (d *driver) isSwept(key string) bool {
	_, err := d.m.Link(key)
	return errors.Is(err, ErrLinkExpired)
}

func TestExpiredLinksAreKeptAsLongAsTheClusterSays(t *testing.T) {
	d := newDriver(t)
	d.refused(pb.Code_INVALID, keep(ShortestRetention-1, true))
	d.ok(limited("early", &pb.Link{ExpiresAt: d.now + minute}))
	d.ok(limited("late", &pb.Link{ExpiresAt: d.now + 50*oneDay}))
	d.ok(keep(2*DefaultRetention, false))
	d.pass(59)
	check.False(t, d.isSwept("early"), "the link is swept")
	d.pass(1)
	check.True(t, d.isSwept("early"), "the link is swept")

	d.ok(keep(KeptForever, false))
	d.reopen()
	check.Equal(t, d.m.Retention(), KeptForever)
	d.pass(1000)
	check.False(t, d.isSwept("late"), "the link is swept")
	d.ok(keep(LongestRetention, false)) // shorter, but it deletes nothing
	d.refused(pb.Code_LINKS_DUE, keep(DefaultRetention, false))
	check.Equal(t, d.m.Retention(), LongestRetention)
	d.ok(keep(DefaultRetention, true))
	check.True(t, d.isSwept("late"), "the link is swept")
}

func TestAnImportedLinkMayHaveExpiredWithinTheRetention(t *testing.T) {
	d := newDriver(t)
	d.ok(keep(DefaultRetention, false))
	d.pass(1000)
	old := func() *pb.Command {
		return imported("old", &pb.Link{ExpiresAt: d.now - 400*oneDay}, &pb.LinkHistory{CreatedAt: d.now - 500*oneDay})
	}
	d.refused(pb.Code_LINK_TIMES, old())
	d.ok(keep(KeptForever, false))
	d.ok(old())
}

func TestARestoreTakesTheLongerRetention(t *testing.T) {
	d := newDriver(t)
	short := d.backup()
	d.ok(keep(KeptForever, false))
	d.ok(limited("kept", &pb.Link{ExpiresAt: d.now + minute}))
	d.pass(100)
	long := d.backup()

	d.ok(keep(DefaultRetention, true))
	d.restored(long, 0)
	d.pass(1)
	check.Equal(t, d.m.Retention(), KeptForever)
	check.False(t, d.isSwept("kept"), "the link is swept")
	d.restored(short, 0)
	check.Equal(t, d.m.Retention(), KeptForever)
}

func TestAPausedLinkIsNeitherVisitedNorFound(t *testing.T) {
	d := newDriver(t)
	pause := func(paused bool) { d.ok(cmd(&pb.UpdateLink{Key: "a", Paused: proto.Bool(paused)})) }
	find := func() *pb.Result {
		return d.do(cmd(&pb.CreateLink{FindIfExists: true, Link: &pb.Link{Url: "https://a.example/", MaxVisits: 5}}))
	}
	d.ok(limited("a", &pb.Link{MaxVisits: 5}))
	check.True(t, find().Found, "an existing link was found")
	d.link("a") // adds the link to the cache
	pause(true)
	check.Equal(t, Unusable(d.link("a"), d.now), ErrLinkPaused)
	d.refused(pb.Code_LINK_PAUSED, visit("a"))
	d.refused(pb.Code_ALIAS_TAKEN, alias("a"))
	check.False(t, find().Found, "an existing link was found")
	pause(false)
	check.True(t, find().Found, "an existing link was found")
	check.Equal(t, d.ok(visit("a")).Link.Visits, uint64(1))
}

func TestExpiredLinksAreKeptUntilAnAdminSetsARetention(t *testing.T) {
	d := driverOf(t, cmdset.KeptByDefault-1)
	check.Equal(t, d.m.Retention(), DefaultRetention)
	d.ok(limited("sale", &pb.Link{ExpiresAt: d.now + minute}))

	d.ok(raise(Version))
	d.pass(400)
	check.Equal(t, d.m.Retention(), KeptForever)
	check.False(t, d.isSwept("sale"), "the link is swept")

	d.refused(pb.Code_LINKS_DUE, keep(DefaultRetention, false))
	d.ok(keep(DefaultRetention, true))
	d.pass(1)
	check.True(t, d.isSwept("sale"), "the link is swept")
}

func TestARetentionThatAnAdminHasSetStays(t *testing.T) {
	d := driverOf(t, cmdset.KeptByDefault-1)
	unset := d.backup()
	d.ok(keep(DefaultRetention, false))
	set := d.backup()

	d.ok(raise(Version))
	check.Equal(t, d.m.Retention(), DefaultRetention)
	d.restored(unset, 0)
	check.Equal(t, d.m.Retention(), DefaultRetention)

	other := elsewhere(t)
	other.restored(set, 1)
	check.Equal(t, other.m.Retention(), DefaultRetention)
}

func TestOldCommandSetsKeepTheirThirtyDays(t *testing.T) {
	d := driverOf(t, cmdset.KeptByDefault-1)
	check.Equal(t, d.m.Retention(), Retention(30*oneDay))

	d = driverOf(t, cmdset.ShortRetention-1)
	d.refused(pb.Code_INVALID, keep(Retention(30*oneDay-1), true))
	d.ok(raise(cmdset.ShortRetention))
	d.ok(keep(Retention(oneDay), false))
	check.Equal(t, Needs(keep(Retention(oneDay), false)), cmdset.ShortRetention)
	check.Equal(t, Needs(keep(Retention(30*oneDay), false)), cmdset.Oldest)
}

func TestExpireLinksSkipsTheDelayOnlyUpToTheTimeOfItsEntry(t *testing.T) {
	d := driverOf(t, Version)
	d.ok(keep(ShortestRetention, false))
	d.ok(cmd(&pb.CreateLink{Alias: "due", Link: &pb.Link{Url: "https://example.com/"}, Ttl: minute}))
	d.ok(cmd(&pb.CreateLink{Alias: "kept", Link: &pb.Link{Url: "https://example.com/"}, Ttl: minute + 1}))

	d.now += oneDay + minute
	d.ok(cmd(&pb.ExpireLinks{Limit: 10}))
	check.False(t, d.isSwept("due"), "the link is deleted without a delay")

	d.ok(cmd(&pb.ExpireLinks{Limit: 10, DueBy: math.MaxInt64}))
	check.True(t, d.isSwept("due"), "the due link is deleted")
	check.False(t, d.isSwept("kept"), "the link is deleted early")
}
