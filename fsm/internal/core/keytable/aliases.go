package keytable

import (
	"fmt"

	"google.golang.org/protobuf/proto"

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
	// maxClaimed is the number of aliases that one command claims; claiming takes longer than searching.
	maxClaimed = 1000
)

// claimAlias moves the alias to used_keys in every key space to which it belongs. It takes the alias as given
// and in its canonical form. If it refuses, it may have called claimAliases but has changed nothing else.
func (t *Tables) claimAlias(domain, written, alias string) *pb.Result {
	id := schema.LinkID(domain, alias)
	if t.tx.Batch.Has(store.Links, []byte(id)) || written != alias && t.tx.Uses(cmdset.OneAliasPerKey) && t.tx.Batch.Has(store.Links, []byte(schema.LinkID(domain, written))) {
		return refusal.New(pb.Code_ALIAS_TAKEN, "%s", id)
	}
	type claim struct {
		space *space
		pos   uint64
	}
	var claims []claim
	for _, i := range t.index.Candidates(alias) {
		s := t.spaces[i]
		pos, ok := s.perm.Position(alias)
		if !ok || s.row.Redeemable {
			continue
		}
		_, used, taken := t.used(s).Find(pos)
		if !taken && s.row.ClaimFrom != "" && s.row.CaseInsensitive && t.tx.Uses(cmdset.OneAliasPerKey) {
			if !t.claimMore(s) {
				return &pb.Result{Code: pb.Code_ALIASES_NOT_CLAIMED}
			}
			_, used, taken = t.used(s).Find(pos)
		}
		if taken && t.isShared(s, used, alias) {
			continue
		}
		if taken {
			return refusal.New(pb.Code_ALIAS_TAKEN, "%s", id)
		}
		claims = append(claims, claim{s, pos})
	}
	for _, c := range claims {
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
	s.dirty = true
}

// isShared reports whether an alias that is new in its domain can use a position that is already used. In a
// case-insensitive key space, the position may belong to an older spelling in the same domain, which no lookup
// would find. So the alias must exist in its canonical form.
func (t *Tables) isShared(s *space, used *pb.Used, alias string) bool {
	return t.tx.Uses(cmdset.Domains) && used.Purpose == pb.Purpose_ALIAS && (!s.row.CaseInsensitive || t.hadLink([]byte(alias)))
}

// claimMore calls claimAliases for a command that creates an alias, at most once per entry. It reports
// whether all links have been searched.
func (t *Tables) claimMore(s *space) (done bool) {
	if !t.claimed {
		t.claimAliases(s)
		t.claimed = true
	}
	return s.row.ClaimFrom == ""
}

// claimAliases claims the existing links whose keys belong to a new key space. They are aliases, because no
// other key space has such keys. After a restore the search also meets links with generated keys of this key
// space, which are already in used_keys. It continues where the last call stopped.
func (t *Tables) claimAliases(s *space) {
	if s.row.Redeemable {
		s.row.ClaimFrom, s.dirty = "", true
		return
	}
	var end []byte
	if prefix := []byte(s.row.Prefix); len(prefix) > 0 && !s.row.CaseInsensitive {
		prefix[len(prefix)-1]++ // the next character
		end = prefix
	}
	// A length that has jumped has issued keys, so its first search has covered its aliases.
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
		if _, _, taken := t.used(s).Find(pos); !taken {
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
