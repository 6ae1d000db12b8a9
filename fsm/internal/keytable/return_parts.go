package keytable

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// MaxReturn is the maximum number of keys in one ReturnKeys command, because other writes wait for
// it. It must not change: a request repeated with its idempotency key has to be split into the
// same parts, see ReturnParts.
const MaxReturn = 1000

// ReturnParts splits a ReturnKeys of many keys into several commands. If a key cannot be returned even now, the
// first command contains only this key, so that the log refuses the whole request.
func (s *Spaces) ReturnParts(db *store.DB, secret []byte, op *pb.ReturnKeys) ([]*pb.ReturnKeys, error) {
	first := func(keys ...string) *pb.ReturnKeys {
		return &pb.ReturnKeys{As: op.As, Receipt: op.Receipt, Keys: keys}
	}
	receipt, err := receipts.OpenOwn(op.As, secret, op.Receipt)
	perm := s.permutation(receipt.Space)
	if err != nil || perm == nil {
		return []*pb.ReturnKeys{first(op.Keys[0])}, nil
	}
	keys, other := findInReceipt(receipt, perm, op.Keys)
	if other != "" {
		return []*pb.ReturnKeys{first(other)}, nil
	}
	var parts []*pb.ReturnKeys
	for some := range slices.Chunk(keys, MaxReturn) {
		part, proof := &pb.ReturnKeys{As: op.As, Partly: len(parts) > 0}, receipts.Receipt{Space: receipt.Space}
		for _, k := range some {
			part.Keys = append(part.Keys, k.key)
			if last := len(proof.Grants) - 1; last < 0 || proof.Grants[last] != k.grant {
				proof.Grants = append(proof.Grants, k.grant)
			}
		}
		part.Receipt = proof.SealFor(op.As, nil, secret) // the receipt of all keys may be long
		parts = append(parts, part)
	}
	wrong, err := s.unreturnable(db, receipt.Space, keys)
	if len(wrong) > 0 {
		parts[0] = first(wrong...)
	}
	return parts, err
}

// grantedKey is a key with its grant in a receipt.
type grantedKey struct {
	key   string
	pos   uint64
	grant receipts.Grant
}

// findInReceipt returns the keys ordered by position, so that adjacent keys are returned together. If a key does not
// belong to the receipt, it returns that key as other.
func findInReceipt(r receipts.Receipt, perm *keyspace.Permutation, keys []string) (found []grantedKey, other string) {
	for _, key := range keys {
		pos, ok := perm.Position(key)
		if !ok {
			return nil, key
		}
		found = append(found, grantedKey{key: key, pos: pos})
	}
	slices.SortFunc(found, func(a, b grantedKey) int { return cmp.Compare(a.pos, b.pos) })
	grants := slices.SortedFunc(slices.Values(r.Grants), func(a, b receipts.Grant) int { return cmp.Compare(a.From, b.From) })
	for i := range found {
		k := &found[i]
		for len(grants) > 0 && grants[0].From+grants[0].Count <= k.pos {
			grants = grants[1:]
		}
		if len(grants) == 0 || k.pos < grants[0].From {
			return nil, k.key
		}
		k.grant = grants[0]
	}
	return found, ""
}

// unreturnable returns a key that can never be returned. If a key occurs twice, it returns this key two
// times, so that the log refuses it for the same reason. It returns nil if all keys can be returned.
func (s *Spaces) unreturnable(db *store.DB, space uint32, keys []grantedKey) ([]string, error) {
	view, err := db.View()
	if err != nil {
		return nil, err
	}
	defer view.Close()
	var row *pb.Used // row of the previous key; it often covers the next one, too
	for i, k := range keys {
		if i > 0 && keys[i-1].pos == k.pos {
			return []string{k.key, k.key}, nil
		}
		if row == nil || row.To <= k.pos {
			if row, err = viewUsed(view, space, k.pos); err != nil {
				return nil, err
			}
		}
		linked, err := viewHadLink(view, s.Folding.Canonical(k.key))
		if err != nil {
			return nil, err
		}
		if linked || row == nil || row.Lease != k.grant.Lease || row.Purpose != pb.Purpose_LEASE {
			return []string{k.key}, nil
		}
	}
	return nil, nil
}

func viewHadLink(view *store.View, key string) (had bool, err error) {
	if _, had, err = view.Get(store.Links, []byte(key)); !had && err == nil {
		_, had, err = view.Get(store.Links, []byte(schema.BoundMark+key))
	}
	return had, err
}
