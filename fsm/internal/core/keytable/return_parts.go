package keytable

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// MaxReturn limits the keys in one ReturnKeys command, because other writes wait for it. It
// must not change: ReturnParts has to split a retry into the same parts as the original
// request.
const MaxReturn = 1000

// ReturnParts splits a ReturnKeys of many keys into several commands. If it finds a key that
// cannot be returned, the first command contains only that key, so that the state machine
// refuses the whole request.
func (s *Spaces) ReturnParts(db *store.DB, secret []byte, op *pb.ReturnKeys) ([]*pb.ReturnKeys, error) {
	first := func(keys ...string) *pb.ReturnKeys {
		return &pb.ReturnKeys{As: op.As, Receipt: op.Receipt, Keys: keys}
	}
	receipt, err := receipts.OpenOwn(op.As, secret, op.Receipt)
	proof := s.newProof(receipt, op.As, secret)
	if err != nil || proof == nil {
		return []*pb.ReturnKeys{first(op.Keys[0])}, nil
	}

	keys := make([]grantedKey, len(op.Keys))
	for i, key := range op.Keys {
		var ok bool
		if keys[i], ok = proof.find(key); !ok {
			return []*pb.ReturnKeys{first(key)}, nil
		}
	}

	slices.SortFunc(keys, func(a, b grantedKey) int { return cmp.Compare(a.pos, b.pos) }) // adjacent keys are returned together
	var parts []*pb.ReturnKeys
	for some := range slices.Chunk(keys, MaxReturn) {
		part := &pb.ReturnKeys{As: op.As, Partly: len(parts) > 0}
		var grants []receipts.Grant
		for _, k := range some {
			part.Keys, grants = append(part.Keys, k.key), append(grants, k.grant)
		}
		part.Receipt = proof.seal(slices.Compact(grants))
		parts = append(parts, part)
	}

	wrong, err := s.findUnreturnable(db, receipt.Space, keys)
	if len(wrong) > 0 {
		parts[0] = first(wrong...)
	}
	return parts, err
}

// findUnreturnable returns the first key that can never be returned, or nil. It returns a
// duplicate key twice, so that the state machine refuses it as a duplicate.
func (s *Spaces) findUnreturnable(db *store.DB, space uint32, keys []grantedKey) ([]string, error) {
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

		if linked && !s.byID[space].Standalone ||
			row == nil ||
			row.Lease != k.grant.Lease ||
			row.Purpose != pb.Purpose_LEASE {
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
