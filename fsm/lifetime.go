package fsm

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// ExpiredKept is how long an expired link is kept, by the machine's clock. Until then its expiry can still be
// extended. Afterwards a tombstone replaces it.
const ExpiredKept = 30 * 24 * time.Hour

// Unusable returns the reason why a link does not redirect at a time in Unix milliseconds: ErrLinkNotYet,
// ErrLinkExpired or ErrLinkUsedUp. It returns nil if the link redirects. Only VisitLink, which goes through
// the log, checks the visit limit exactly.
func Unusable(link *pb.Link, now int64) error { return codeErrors[unusable(link, now)] }

func unusable(link *pb.Link, now int64) pb.Code {
	switch {
	case now < link.NotBefore:
		return pb.Code_LINK_NOT_YET
	case link.ExpiresAt != 0 && now >= link.ExpiresAt:
		return pb.Code_LINK_EXPIRED
	case isUsedUp(link):
		return pb.Code_LINK_USED_UP
	}
	return pb.Code_OK
}

// checkTimes refuses a link that would never redirect.
func (m *Machine) checkTimes(link *pb.Link) *pb.Result {
	if link.ExpiresAt != 0 && (link.ExpiresAt <= m.state.Clock || link.ExpiresAt <= link.NotBefore) {
		return refuse(pb.Code_LINK_TIMES, "it is %s, expires_at %s",
			time.UnixMilli(m.state.Clock).UTC().Format(time.RFC3339), time.UnixMilli(link.ExpiresAt).UTC().Format(time.RFC3339))
	}
	return nil
}

// visitLink counts a visit, unless the link has reached its visit limit or the visitor has not unlocked it.
func (m *Machine) visitLink(op *pb.VisitLink) (*pb.Result, error) {
	key := m.linkKey(op.Key)
	link, refused, err := m.getLink(key)
	if link == nil {
		return refused, err
	}
	if code := unusable(link, m.state.Clock); code != pb.Code_OK {
		return refuse(code, "%s", key), nil
	}
	if link.MaxVisits != 0 && link.PasswordHash == op.PasswordHash {
		link.Visits++
		if isUsedUp(link) && m.indexesURLs() && m.uses(3) {
			before := proto.CloneOf(link)
			before.Visits--
			m.deleteURL(key, before)
			m.batch.Put(store.LinkURLs, m.urlRow(key, link), nil)
		}
		m.putLink(LinkChanged, key, link)
	}
	return &pb.Result{Key: key, Link: link}, nil
}

// sweepLinks replaces links that expired more than ExpiredKept ago with tombstones, up to limit of them. It stops
// early when subtracting their visits from the sums has taken as long as a step of a build.
func (m *Machine) sweepLinks(limit int) error {
	m.sums.work = 0
	for _, due := range m.dueRows(store.LinkExpiry, m.dueBy()-ExpiredKept.Milliseconds(), limit) {
		if m.sums.work >= buildStep {
			break
		}
		key := string(due[8:])
		link := &pb.Link{}
		if _, err := m.getRow(store.Links, []byte(key), link); err != nil {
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
	m.relist(key, link, nil)
	m.batch.Delete(store.LinkVisits, []byte(key))
	m.putLink(LinkDeleted, key, tombstone)
	m.countLinks(link.Owner, -1)
	m.countInDomain(key, -1)
	m.state.Links--
}

// addIndexes writes the index rows of a new link.
func (m *Machine) addIndexes(key string, link *pb.Link) {
	if m.indexesURLs() {
		m.batch.Add(store.LinkURLs, m.urlRow(key, link), nil)
	}
	m.putTags(key, link.Tags)
	m.putExpiry(key, link)
}

func (m *Machine) putExpiry(key string, link *pb.Link) {
	if link.ExpiresAt != 0 {
		m.batch.Put(store.LinkExpiry, timeKey(link.ExpiresAt, []byte(key)), nil)
	}
}

// changeIndexes replaces the index rows of a changed link.
func (m *Machine) changeIndexes(key string, old, link *pb.Link) {
	m.deleteIndexes(key, old)
	if m.indexesURLs() {
		m.batch.Put(store.LinkURLs, m.urlRow(key, link), nil)
	}
	m.putTags(key, link.Tags)
	m.putExpiry(key, link)
}

func (m *Machine) deleteIndexes(key string, link *pb.Link) {
	if m.indexesURLs() {
		m.deleteURL(key, link)
	}
	m.deleteTags(key, link.Tags)
	if link.ExpiresAt != 0 {
		m.batch.Delete(store.LinkExpiry, timeKey(link.ExpiresAt, []byte(key)))
	}
}

// updated returns a copy of the link with the command's changes.
func updated(link *pb.Link, op *pb.UpdateLink, clock int64) *pb.Link {
	link = proto.CloneOf(link)
	set(&link.Url, op.Url)
	set(&link.Title, op.Title)
	set(&link.Redirect, op.Redirect)
	set(&link.ExpiresAt, op.ExpiresAt)
	set(&link.NotBefore, op.NotBefore)
	set(&link.MaxVisits, op.MaxVisits)
	set(&link.ForwardQuery, op.ForwardQuery)
	set(&link.PasswordHash, op.PasswordHash)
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

func set[T any](field *T, to *T) {
	if to != nil {
		*field = *to
	}
}
