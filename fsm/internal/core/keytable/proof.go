package keytable

import (
	"cmp"
	"slices"
	"sort"

	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Proof is a verified receipt: the signed list of keys that a caller was given. Such a receipt can be
// hundreds of kilobytes long. So a Proof can sign a short receipt for just a few of the keys, which a command
// then carries instead of the whole receipt.
type Proof struct {
	receipt receipts.Receipt // with its grants in ascending order
	perm    *keyspace.Permutation
	owner   string
	secret  []byte
}

// OpenProof verifies a receipt, the signed list of issued keys that a client presents to create links under those
// keys. It returns nil if the receipt is invalid. The signature may be from the cluster's current secret, or from
// an earlier secret that the cluster used before a loss of writes.
//
// owner is the name of the client that presents the receipt. Most receipts are valid for any client, but one from
// [receipts.Receipt.SealFor] is valid only for the client that it was signed for.
//
// The Proof signs its short receipts (see [Proof.For]) with the secret that verified the original, so they permit no
// more than the original does. For example, a receipt under an earlier secret lets a client create links, but not
// give keys back.
func (s *Spaces) OpenProof(owner string, current []byte, earlier []*pb.EarlierSecret, signed []byte) *Proof {
	receipt, secret := receipts.OpenWithAny(owner, current, earlier, signed)
	if secret == nil {
		return nil
	}
	return s.newProof(receipt, owner, secret)
}

// newProof returns the Proof of a verified receipt, or nil if its key space does not exist. It
// sorts the grants, so that find can use a binary search.
func (s *Spaces) newProof(r receipts.Receipt, owner string, secret []byte) *Proof {
	perm := s.byID[r.Space].Perm
	if perm == nil {
		return nil
	}

	slices.SortFunc(r.Grants, func(a, b receipts.Grant) int { return cmp.Compare(a.From, b.From) })
	return &Proof{receipt: r, perm: perm, owner: owner, secret: secret}
}

// For returns a short receipt that covers only key, for the command that creates the key's link. It returns
// nil if p is nil or does not cover the key.
func (p *Proof) For(key string) []byte {
	if p == nil {
		return nil
	}
	granted, ok := p.find(key)
	if !ok {
		return nil
	}
	return p.sign([]receipts.Grant{{Lease: granted.grant.Lease, From: granted.pos, Count: 1}})
}

// grantedKey is a key with its grant in a receipt.
type grantedKey struct {
	key   string
	pos   uint64
	grant receipts.Grant
}

// find returns a key with its position and its grant. ok is false if the receipt does not have it.
func (p *Proof) find(key string) (_ grantedKey, ok bool) {
	pos, ok := p.perm.Position(key)
	if !ok {
		return grantedKey{}, false
	}

	// Only the first grant that ends after pos can contain it.
	grants := p.receipt.Grants
	at := sort.Search(len(grants), func(i int) bool { return grants[i].From+grants[i].Count > pos })
	if at == len(grants) || pos < grants[at].From {
		return grantedKey{}, false
	}
	return grantedKey{key: key, pos: pos, grant: grants[at]}, true
}

// sign returns a receipt with some of the grants, which only the owner can use.
func (p *Proof) sign(grants []receipts.Grant) []byte {
	return receipts.Receipt{Space: p.receipt.Space, Grants: grants}.SealFor(p.owner, nil, p.secret)
}
