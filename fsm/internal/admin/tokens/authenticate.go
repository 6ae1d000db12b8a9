package tokens

import (
	"cmp"
	"crypto/subtle"
	"maps"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Set is an immutable copy of the tokens.
type Set struct {
	rows     map[string]*pb.Token
	required bool
}

// Publish makes the current tokens visible to readers.
func (t *Table) Publish() { t.published.Store(&Set{maps.Clone(t.rows), t.tx.State.TokensRequired}) }

// Published returns the tokens for readers.
func (t *Table) Published() *Set { return t.published.Load() }

// Required reports whether every front end of the cluster requires tokens.
func (s *Set) Required() bool { return s.required }

// Bearer is the identity and the rights of a client with a token.
type Bearer struct {
	Role      pb.Role // NO_ROLE if the token is not valid
	Owner     string  // the owner of the links that the client creates
	Person    string  // the display name if the token is a session, else ""
	MaxLinks  uint64  // 0 means no limit
	Domain    string  // the only domain that the client may use; "" means all
	Keyspaces Keyspaces
	Checkout  bool // in redeemable key spaces, the client may only verify, redeem and undo
}

// MayUseLinks reports whether the token's limit to key spaces leaves it the links that its role and domain allow.
func (b Bearer) MayUseLinks() bool { return !b.Keyspaces.IsLimited() || b.Role == pb.Role_WRITE }

// MaySee reports whether the client may read the definition and the totals of a key space.
func (b Bearer) MaySee(keyspace string, isRedeemable bool) bool {
	isHidden := b.IsOnlyCheckout() || b.Checkout && isRedeemable
	return b.Keyspaces.Allows(keyspace) && !isHidden
}

// IsOnlyCheckout reports whether the client may do nothing but verify, redeem and undo.
func (b Bearer) IsOnlyCheckout() bool { return b.Checkout && len(b.Keyspaces) == 1 && !b.MayUseLinks() }

// Authenticate checks a token, given as text, and returns its bearer's identity and rights. It returns the zero
// Bearer if the token is not valid at the time now (Unix milliseconds).
//
// known is false if this node has no token with that id. The token may then be new, and valid on a node whose state
// is more recent.
func (s *Set) Authenticate(text string, now int64) (b Bearer, known bool) {
	id, hash, ok := Parse(text)
	if !ok {
		return Bearer{}, true
	}
	row := s.rows[id]
	if row == nil {
		return Bearer{}, false
	}
	if subtle.ConstantTimeCompare(row.Hash, hash[:]) == 0 || isExpired(row, now) {
		return Bearer{}, true
	}

	return Bearer{
		Role:      row.Role,
		Owner:     cmp.Or(row.Name, id),
		Person:    row.Person,
		MaxLinks:  row.MaxLinks,
		Domain:    row.Domain,
		Keyspaces: row.Keyspaces(),
		Checkout:  row.Checkout,
	}, true
}

// Has reports whether the token with this id is valid at a time in Unix milliseconds.
func (s *Set) Has(id string, now int64) bool {
	row := s.rows[id]
	return row != nil && !isExpired(row, now)
}

// Identified is a token's row with its id. The row must not be modified.
type Identified struct {
	ID string
	*pb.Token
}

// All returns all tokens, including expired ones, from the oldest to the newest.
func (s *Set) All() []Identified {
	tokens := make([]Identified, 0, len(s.rows))
	for id, row := range s.rows {
		tokens = append(tokens, Identified{id, row})
	}
	slices.SortFunc(tokens, func(a, b Identified) int {
		return cmp.Or(cmp.Compare(a.CreatedAt, b.CreatedAt), cmp.Compare(a.ID, b.ID))
	})
	return tokens
}

// HasAdmin reports whether any admin token is valid at a time in Unix milliseconds.
func (s *Set) HasAdmin(now int64) bool {
	return hasAdmin(s.rows, "", now)
}
