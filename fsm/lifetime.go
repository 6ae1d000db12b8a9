package fsm

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/retention"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// ExpiredKept is how long an expired link is kept, unless the cluster has another Retention.
const ExpiredKept = time.Duration(DefaultRetention) * time.Millisecond

// Unusable returns the reason why a link does not redirect at a time in Unix milliseconds: ErrLinkPaused,
// ErrLinkNotYet, ErrLinkExpired or ErrLinkUsedUp. It returns nil if the link redirects. Only VisitLink, which goes
// through the log, checks the visit limit exactly.
func Unusable(link *pb.Link, now int64) error { return codeErrors[schema.Unusable(link, now)] }

// checkTimes refuses a link that would never redirect.
func (m *Machine) checkTimes(link *pb.Link) *pb.Result {
	if link.ExpiresAt != 0 && (link.ExpiresAt <= m.tx.State.Clock || link.ExpiresAt <= link.NotBefore) {
		return refusal.New(pb.Code_LINK_TIMES, "it is %s, expires_at %s",
			time.UnixMilli(m.tx.State.Clock).UTC().Format(time.RFC3339), time.UnixMilli(link.ExpiresAt).UTC().Format(time.RFC3339))
	}
	return nil
}

// visitLink counts a visit, unless the link has reached its visit limit or the visitor has not unlocked it.
func (m *Machine) visitLink(op *pb.VisitLink) (*pb.Result, error) {
	key := m.linkKey(op.Key)
	link, refused, err := m.tx.Link(key)
	if link == nil {
		return refused, err
	}
	if code := schema.Unusable(link, m.tx.State.Clock); code != pb.Code_OK {
		return refusal.New(code, "%s", key), nil
	}
	if link.MaxVisits != 0 && link.PasswordHash == op.PasswordHash {
		link.Visits++
		if schema.IsUsedUp(link) && m.tx.Uses(cmdset.URLFingerprints) {
			before := proto.CloneOf(link)
			before.Visits--
			m.urls.Delete(key, before)
			m.urls.Put(key, link)
		}
		m.putLink(LinkChanged, key, link)
	}
	return &pb.Result{Key: key, Link: link}, nil
}

// sweepLinks replaces links that are no longer kept with tombstones, up to limit of them. It stops
// early when subtracting their visits from the sums has taken as long as a step of a build.
func (m *Machine) sweepLinks(limit int) error {
	start := m.visits.Work()
	for _, due := range m.tx.DueRows(store.LinkExpiry, retention.Of(m.tx.State).Cutoff(m.tx.DueBy()), limit) {
		if m.visits.Work()-start >= lists.BuildStep {
			break
		}
		key := string(due[8:])
		link := &pb.Link{}
		if _, err := m.tx.Get(store.Links, []byte(key), link); err != nil {
			return err
		}
		tombstone := m.tombstone(link)
		tombstone.ExpiresAt = link.ExpiresAt
		m.bury(key, link, tombstone)
	}
	return nil
}

// bury replaces a link with its tombstone.
func (m *Machine) bury(key string, link, tombstone *pb.Link) {
	m.deleteIndexes(key, link)
	m.indexes.Update(key, link, nil)
	m.visits.Delete(key)
	m.putLink(LinkDeleted, key, tombstone)
	m.owners.add(link.Owner, -1)
	m.domains.CountLinks(key, -1)
	m.tx.State.Links--
}

// addIndexes writes the index rows of a new link.
func (m *Machine) addIndexes(key string, link *pb.Link) {
	m.urls.Add(key, link)
	for _, tag := range link.Tags {
		m.tx.AddIndexRow(store.LinkTags, schema.TagKey(tag, key))
	}
	if link.ExpiresAt != 0 {
		m.tx.AddIndexRow(store.LinkExpiry, schema.TimeKey(link.ExpiresAt, []byte(key)))
	}
}

func (m *Machine) putExpiry(key string, link *pb.Link) {
	if link.ExpiresAt != 0 {
		m.tx.Batch.Put(store.LinkExpiry, schema.TimeKey(link.ExpiresAt, []byte(key)), nil)
	}
}

func (m *Machine) deleteExpiry(key string, link *pb.Link) {
	if link.ExpiresAt != 0 {
		m.tx.Batch.Delete(store.LinkExpiry, schema.TimeKey(link.ExpiresAt, []byte(key)))
	}
}

// changeIndexes replaces the index rows of a changed link. Before version 9, it also rewrites those that stay.
func (m *Machine) changeIndexes(key string, old, link *pb.Link) {
	if !m.tx.Uses(cmdset.KeptIndexes) {
		m.deleteIndexes(key, old)
		m.urls.Put(key, link)
		m.putTags(key, link.Tags)
		m.putExpiry(key, link)
		return
	}
	m.urls.Delete(key, old) // version 2 may have written the row in another form
	m.urls.Put(key, link)
	m.deleteTags(key, without(old.Tags, link.Tags))
	m.putTags(key, without(link.Tags, old.Tags))
	if link.ExpiresAt != old.ExpiresAt {
		m.deleteExpiry(key, old)
		m.putExpiry(key, link)
	}
}

func without(tags, others []string) []string {
	return slices.DeleteFunc(slices.Clone(tags), func(tag string) bool { return slices.Contains(others, tag) })
}

func (m *Machine) deleteIndexes(key string, link *pb.Link) {
	m.urls.Delete(key, link)
	m.deleteTags(key, link.Tags)
	m.deleteExpiry(key, link)
}

// updated returns a copy of the link with the command's changes.
func updated(link *pb.Link, op *pb.UpdateLink, clock int64) *pb.Link {
	link = proto.CloneOf(link)
	schema.Patch(&link.Url, op.Url)
	schema.Patch(&link.Title, op.Title)
	schema.Patch(&link.Redirect, op.Redirect)
	schema.Patch(&link.ExpiresAt, op.ExpiresAt)
	schema.Patch(&link.NotBefore, op.NotBefore)
	schema.Patch(&link.MaxVisits, op.MaxVisits)
	schema.Patch(&link.ForwardQuery, op.ForwardQuery)
	schema.Patch(&link.Paused, op.Paused)
	schema.Patch(&link.PasswordHash, op.PasswordHash)
	if op.SetRules {
		link.Rules = op.Rules
	}
	if op.Ttl != nil {
		link.ExpiresAt = clock + *op.Ttl
	}
	if op.SetTags {
		link.Tags = op.Tags
	}
	link.UpdatedAt = clock
	return link
}
