package keytable

import (
	"cmp"
	"slices"
	"sort"

	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// Proof is a verified receipt. A receipt lists every run of its keys, and can be hundreds of
// kilobytes long. A Proof derives short receipts for some of the keys, so that commands need
// not carry the whole one.
type Proof struct {
	receipt receipts.Receipt // with its grants in ascending order
	perm    *keyspace.Permutation
	owner   string
	secret  []byte
}

// OpenProof verifies a receipt that owner presents to create links. It returns nil if the
// receipt is invalid.
func (s *Spaces) OpenProof(owner string, secret, sealed []byte) *Proof {
	receipt, err := receipts.OpenAny(owner, secret, sealed)
	if err != nil {
		return nil
	}
	return s.newProof(receipt, owner, secret)
}

// newProof returns nil if the receipt's key space does not exist.
func (s *Spaces) newProof(r receipts.Receipt, owner string, secret []byte) *Proof {
	perm := s.byID[r.Space].Perm
	if perm == nil {
		return nil
	}
	slices.SortFunc(r.Grants, func(a, b receipts.Grant) int { return cmp.Compare(a.From, b.From) })
	return &Proof{r, perm, owner, secret}
}

// For returns a receipt for this key only. It returns nil if p is nil or does not cover the key.
func (p *Proof) For(key string) []byte {
	if p == nil {
		return nil
	}
	k, ok := p.find(key)
	if !ok {
		return nil
	}
	return p.seal([]receipts.Grant{{Lease: k.grant.Lease, From: k.pos, Count: 1}})
}

// grantedKey is a key with its grant in a receipt.
type grantedKey struct {
	key   string
	pos   uint64
	grant receipts.Grant
}

func (p *Proof) find(key string) (_ grantedKey, ok bool) {
	pos, ok := p.perm.Position(key)
	grants := p.receipt.Grants
	at := sort.Search(len(grants), func(i int) bool { return grants[i].From+grants[i].Count > pos })
	if !ok || at == len(grants) || pos < grants[at].From {
		return grantedKey{}, false
	}
	return grantedKey{key, pos, grants[at]}, true
}

// seal returns a receipt with some of the grants, which only the owner can use.
func (p *Proof) seal(grants []receipts.Grant) []byte {
	return receipts.Receipt{Space: p.receipt.Space, Grants: grants}.SealFor(p.owner, nil, p.secret)
}
