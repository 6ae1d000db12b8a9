package keytable

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// claimStep is the number of links that one command searches for aliases to claim.
	claimStep = 10_000
	// maxClaimed is the number of aliases that one command claims; claiming takes longer than
	// searching.
	maxClaimed = 1000
)

// claimAlias moves an alias to used_keys in every key space to which it belongs. written is the
// caller's spelling, and alias its canonical form. A refusal changes nothing, but it may have
// advanced the search of claimExisting.
func (t *Tables) claimAlias(domain, written, alias string) *pb.Result {
	id := schema.LinkID(domain, alias)
	if t.tx.Batch.Has(store.Links, []byte(id)) ||
		written != alias && t.tx.Uses(cmdset.OneAliasPerKey) && t.tx.Batch.Has(store.Links, []byte(schema.LinkID(domain, written))) {
		return refusal.New(pb.Code_ALIAS_TAKEN, "%s", id)
	}

	type claim struct {
		space *space
		pos   uint64
	}
	var claims []claim
	for _, i := range t.index.Candidates(alias) {
		s := t.spaces[i]
		if !spacerow.HasLinks(s.row) { // first, because many standalone key spaces can have the same form
			continue
		}

		pos, ok := s.perm.Position(alias)
		if !ok {
			continue
		}

		switch t.exclusionAt(s, pos) {
		case schema.NeverIssued: // nobody has the key or will get it, even if a lease has passed over it
			continue
		case schema.MaybeIssued:
			return refusal.New(pb.Code_ALIAS_TAKEN, "%s", id)
		}

		_, used, taken := t.used(s).Find(pos)
		if !taken && s.row.ClaimFrom != "" && s.row.CaseInsensitive && t.tx.Uses(cmdset.OneAliasPerKey) {
			if !t.claimOncePerEntry(s) {
				return &pb.Result{Code: pb.Code_ALIASES_NOT_CLAIMED}
			}
			_, used, taken = t.used(s).Find(pos)
		}

		if taken && t.canShare(s, used, alias) {
			continue
		}
		if taken {
			return refusal.New(pb.Code_ALIAS_TAKEN, "%s", id)
		}
		claims = append(claims, claim{s, pos})
	}

	for _, c := range claims {
		t.sample(c.space)
		t.claim(c.space, c.pos)
	}
	return nil
}

// claim moves one position, which is unused or not yet generated, to used_keys.
func (t *Tables) claim(s *space, pos uint64) {
	run := keyspace.Run{From: pos, To: pos + 1}
	if t.unused(s).Remove(run) {
		s.row.Unused--
	}
	t.expect(t.used(s).Insert(run, t.newUsed(pb.Purpose_ALIAS)), s, run, "free for an alias, and used too")
	s.row.Used++
	s.tally().Aliases++
	s.dirty = true
}

// canShare reports whether a new alias may use a position that an alias in another domain has
// claimed. In a case-insensitive key space, that alias must exist in its canonical form.
// Otherwise it could be an older spelling in the same domain, which no lookup would find.
func (t *Tables) canShare(s *space, used *pb.Used, alias string) bool {
	return t.tx.Uses(cmdset.Domains) &&
		used.Purpose == pb.Purpose_ALIAS &&
		(!s.row.CaseInsensitive || t.hadLink([]byte(alias)))
}

// claimOncePerEntry calls claimExisting on behalf of a new alias, unless the entry has done so
// already. It reports whether all links have been searched.
func (t *Tables) claimOncePerEntry(s *space) (done bool) {
	if !t.claimed {
		t.claimExisting(s)
		t.claimed = true
	}
	return s.row.ClaimFrom == ""
}

// claimExisting searches the links for keys that belong to a new key space, and claims them.
// Each call continues where the last one stopped. The keys are aliases, because key spaces do
// not overlap. After a restore, the search also finds generated keys, but those are in
// used_keys already.
func (t *Tables) claimExisting(s *space) {
	if !spacerow.HasLinks(s.row) {
		s.row.ClaimFrom, s.dirty = "", true
		return
	}

	var end []byte
	if prefix := []byte(s.row.Prefix); len(prefix) > 0 && !s.row.CaseInsensitive {
		prefix[len(prefix)-1]++ // the next character
		end = prefix
	}

	// Only the first search extends the burned range. A length that has jumped has issued keys,
	// so that search is over.
	covers := s.row.HighWaterMark > 0 && s.row.Jump == 0 && t.tx.Uses(cmdset.CoveredAliases)
	var found, aliases []uint64
	seen, next := 0, ""
	visit := func(id, value []byte) bool {
		if seen == claimStep || len(found) == maxClaimed && t.tx.Uses(cmdset.EntryBudgets) {
			next = string(id)
			return false
		}

		seen++
		_, key := schema.SplitID(string(id))
		if pos, ok := s.perm.Position(key); ok {
			found = append(found, pos)
			if covers && t.isAlias(value) {
				aliases = append(aliases, pos)
			}
		}
		return true
	}
	if end == nil || s.row.ClaimFrom < string(end) {
		t.tx.Batch.Scan(store.Links, []byte(s.row.ClaimFrom), end, visit)
	}
	if end != nil && next == "" && t.tx.Uses(cmdset.Domains) { // IDs in other domains do not start with the prefix
		t.tx.Batch.Scan(store.Links, []byte(max(s.row.ClaimFrom, schema.DomainMark)), []byte(schema.BoundMark), visit)
	}

	for _, pos := range found {
		if _, _, taken := t.used(s).Find(pos); !taken && t.exclusionAt(s, pos) == schema.NotExcluded {
			t.claim(s, pos)
		}
	}

	if covers {
		t.coverAliases(s, aliases)
	}

	s.row.ClaimFrom = next
	s.dirty = true
}

// isAlias reports whether a row of the table links has an alias as its key.
func (t *Tables) isAlias(value []byte) bool {
	link := &pb.Link{}
	if err := proto.Unmarshal(value, link); err != nil {
		t.tx.Fail(fmt.Errorf("%w: a link: %v", schema.ErrDamaged, err))
	}
	return link.Alias
}
