package linktable

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/changelog"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/retention"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// checkTimes refuses a link that would never redirect.
func (t *Table) checkTimes(link *pb.Link) *pb.Result {
	if link.ExpiresAt != 0 && (link.ExpiresAt <= t.tx.State.Clock || link.ExpiresAt <= link.NotBefore) {
		return refusal.New(pb.Code_LINK_TIMES, "it is %s, expires_at %s",
			time.UnixMilli(t.tx.State.Clock).UTC().Format(time.RFC3339), time.UnixMilli(link.ExpiresAt).UTC().Format(time.RFC3339))
	}
	return nil
}

// isKept reports whether a link expires after its start, and not so long ago that Sweep would
// delete it.
func (t *Table) isKept(link *pb.Link) bool {
	cutoff := retention.Of(t.tx.State).Cutoff(t.tx.State.Clock)
	return link.ExpiresAt > max(link.NotBefore, cutoff)
}

// Visit counts a visit, unless the link has reached its visit limit or the visitor has not
// unlocked it.
func (t *Table) Visit(op *pb.VisitLink) *pb.Result {
	key := t.storedKey(op.Key)
	link, refused := t.linkFor(key, "", nil)
	if refused != nil {
		return refused
	}
	if code := schema.Unusable(link, t.tx.State.Clock); code != pb.Code_OK {
		return refusal.New(code, "%s", key)
	}

	if link.MaxVisits != 0 && link.PasswordHash == op.PasswordHash {
		link.Visits++
		if schema.IsUsedUp(link) && t.tx.Uses(cmdset.URLFingerprints) {
			before := proto.CloneOf(link)
			before.Visits--
			t.urls.Delete(key, before)
			t.urls.Put(key, link)
		}
		t.put(changelog.Changed, key, link)
	}

	return &pb.Result{Key: key, Link: link}
}

// MaxExpire is the most links that one ExpireLinks deletes.
const MaxExpire = 1024

// Expire applies ExpireLinks.
func (t *Table) Expire(op *pb.ExpireLinks) *pb.Result {
	if !t.tx.Uses(cmdset.LinkExpiry) || op.GetLimit() == 0 {
		return refusal.New(pb.Code_INVALID, "an expiry of %d links", op.GetLimit())
	}

	// The entry's time is right again as soon as the leader's clock is. The replicated clock may be ahead for long.
	by := max(t.tx.DueBy(), min(op.DueBy, t.tx.Time))

	before := t.tx.State.Links
	t.sweepBy(by, int(min(op.Limit, MaxExpire)))
	return &pb.Result{Count: before - t.tx.State.Links}
}

// Sweep replaces links that are no longer kept with tombstones, up to limit of them. It stops
// early when subtracting their visits from the sums has taken as long as a step of a build.
func (t *Table) Sweep(limit int) { t.sweepBy(t.tx.DueBy(), limit) }

func (t *Table) sweepBy(by int64, limit int) {
	start := t.parts.Visits.Work()
	for _, due := range t.tx.DueRows(store.LinkExpiry, retention.Of(t.tx.State).Cutoff(by), limit) {
		if t.parts.Visits.Work()-start >= lists.BuildStep {
			break
		}
		key := string(due[8:])
		link := &pb.Link{}
		t.tx.Get(store.Links, []byte(key), link)
		tombstone := schema.Tombstone(link, t.tx.State.Clock, t.tx.State)
		tombstone.ExpiresAt = link.ExpiresAt
		t.bury(key, link, tombstone)
	}
}
