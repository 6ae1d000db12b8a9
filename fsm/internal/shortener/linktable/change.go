package linktable

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/changelog"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/erasure"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Update changes the fields that the command sets.
func (t *Table) Update(op *pb.UpdateLink) *pb.Result {
	key := t.storedKey(op.Key)
	link, refused := t.linkFor(key, op.As, op.IfVersion)
	if refused != nil {
		return refused
	}
	if refused := checkRulesAndPassword(op.Rules, op.GetPasswordHash()); refused != nil {
		return refused
	}

	old := link
	link = updated(old, op, t.tx.State.Clock)
	changesTimes := op.ExpiresAt != nil || op.Ttl != nil || op.NotBefore != nil
	mayHaveExpired := op.AllowExpired && t.isKept(link)
	if changesTimes && !mayHaveExpired {
		if refused := t.checkTimes(link); refused != nil {
			return refused
		}
	}

	if t.tx.Uses(cmdset.LinkVersions) {
		link.Version++
	}

	// The visits counted towards a limit that was removed. A restore puts that same limit back, so it keeps them:
	// otherwise a one-time link would work a second time.
	if old.MaxVisits == 0 && link.MaxVisits != 0 && !op.AllowExpired && t.tx.Uses(cmdset.RestartedVisits) {
		link.Visits = 0
	}

	if erasure.ChangesText(old, link) {
		erasure.Note(t.tx)
	}

	t.attribute(link, op)
	t.changeIndexes(key, old, link)
	t.parts.Indexes.Update(key, old, link)
	t.put(changelog.Changed, key, link)
	return &pb.Result{Key: key, Link: link}
}

// linkFor returns the link that a command wants to change. It returns a refusal instead in three cases:
//
//   - The link does not exist.
//   - The caller, named by the parameter "as", is not the link's owner, or the link has no owner. An empty name skips
//     this check.
//   - The link's version differs from *version. A nil version skips this check.
func (t *Table) linkFor(key, as string, version *uint64) (*pb.Link, *pb.Result) {
	link := t.tx.Link(key)
	switch {
	case link == nil:
		return nil, refusal.New(pb.Code_LINK_NOT_FOUND, "%s", key)
	case as != "" && link.Owner != "" && link.Owner != as:
		return nil, refusal.New(pb.Code_NOT_OWNER, "it belongs to %s", link.Owner)
	case as != "" && link.Owner == "" && t.tx.Uses(cmdset.OwnLinksOnly):
		return nil, refusal.New(pb.Code_NOT_OWNER, "it has no owner; an editor or an admin can give all such links one "+
			"with: kgs links bulk-update --no-owner --domain '*' --set-owner NAME")
	case version != nil && *version != link.Version:
		return nil, refusal.New(pb.Code_LINK_CHANGED, "%s has version %d, not %d", key, link.Version, *version)
	}
	return link, nil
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

// Delete replaces the link with a tombstone, so that its key is never issued again.
func (t *Table) Delete(op *pb.DeleteLink) *pb.Result {
	key := t.storedKey(op.Key)
	link, refused := t.linkFor(key, op.As, op.IfVersion)
	if refused != nil {
		return refused
	}
	t.bury(key, link, schema.Tombstone(link, t.tx.State.Clock, t.tx.State))
	return &pb.Result{Key: key}
}

// bury replaces a link with its tombstone.
func (t *Table) bury(key string, link, tombstone *pb.Link) {
	erasure.Note(t.tx)
	t.deleteIndexes(key, link)
	t.parts.Indexes.Update(key, link, nil)
	t.parts.Visits.Delete(key)
	t.put(changelog.Deleted, key, tombstone)
	t.owners.add(link.Owner, -1)
	t.parts.Domains.CountLinks(key, -1)
	t.tx.State.Links--
}
