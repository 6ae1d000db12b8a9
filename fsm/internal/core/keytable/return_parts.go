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

// ReturnParts splits a ReturnKeys of many keys into several commands, so that no single one delays
// other writes for long. If it finds a key that cannot be returned, the first command contains
// only that key, so that the state machine refuses the whole request. secret verifies the receipt,
// and signs those of the parts.
func (s *Spaces) ReturnParts(db *store.DB, secret []byte, op *pb.ReturnKeys) ([]*pb.ReturnKeys, error) {
	withOnly := func(keys ...string) *pb.ReturnKeys {
		return &pb.ReturnKeys{As: op.As, Receipt: op.Receipt, Keys: keys}
	}

	receipt, err := receipts.OpenOwn(op.As, secret, op.Receipt)
	proof := s.newProof(receipt, op.As, secret)

	// The receipt is invalid, or its key space does not exist. The state machine refuses it, and
	// needs only one key for that.
	if err != nil || proof == nil {
		return []*pb.ReturnKeys{withOnly(op.Keys[0])}, nil
	}

	keys := make([]grantedKey, len(op.Keys))
	for i, key := range op.Keys {
		granted, ok := proof.find(key)
		if !ok {
			return []*pb.ReturnKeys{withOnly(key)}, nil
		}
		keys[i] = granted
	}

	// In this order, adjacent keys are returned together.
	slices.SortFunc(keys, func(a, b grantedKey) int { return cmp.Compare(a.pos, b.pos) })
	parts := proof.splitReturn(keys)

	unreturnable, err := s.findUnreturnable(db, receipt.Space, keys)

	// Only the first part is replaced, because this may be a retry that finds its own keys returned
	// already. A retry gets the stored answer to its first part, and then needs the other parts.
	if len(unreturnable) > 0 {
		parts[0] = withOnly(unreturnable...)
	}
	return parts, err
}

// splitReturn returns one command for every MaxReturn keys, each with a receipt for its own
// grants. Only the first command is all or nothing. The later ones skip keys that cannot be
// returned, because the first has already taken effect by then.
func (p *Proof) splitReturn(keys []grantedKey) (parts []*pb.ReturnKeys) {
	for chunk := range slices.Chunk(keys, MaxReturn) {
		part := &pb.ReturnKeys{As: p.owner, Partly: len(parts) > 0}
		var grants []receipts.Grant
		for _, granted := range chunk {
			part.Keys = append(part.Keys, granted.key)
			grants = append(grants, granted.grant)
		}

		part.Receipt = p.sign(slices.Compact(grants))
		parts = append(parts, part)
	}
	return parts
}

// findUnreturnable looks for a key that cannot be returned, and returns the keys of a command that
// the state machine will refuse for it. ReturnParts sends that command first, so that the request
// fails before any key is returned. The result is:
//
//   - one key, if that has or had a link, or has left the lease in its receipt;
//   - the same key twice, if the request repeats it;
//   - nil, if there is no such key.
//
// It does not check for floors and recoveries. The keys must be sorted by position.
func (s *Spaces) findUnreturnable(db *store.DB, tierID uint32, keys []grantedKey) ([]string, error) {
	view, err := db.View()
	if err != nil {
		return nil, err
	}
	defer view.Close()

	// The row of the previous key often covers the next one too.
	var row *pb.Used
	for i, granted := range keys {
		if i > 0 && keys[i-1].pos == granted.pos {
			return []string{granted.key, granted.key}, nil
		}

		if row == nil || row.To <= granted.pos {
			row, err = readUsedRow(view, tierID, granted.pos)
			if err != nil {
				return nil, err
			}
		}

		linked, err := readHadLink(view, s.Folding.Canonical(granted.key))
		if err != nil {
			return nil, err
		}

		isBound := linked && !s.byID[tierID].Standalone
		if isBound || !isLeasedAs(row, granted.grant.Lease) {
			return []string{granted.key}, nil
		}
	}

	return nil, nil
}

// readHadLink reports whether a key has or had a link, in the default domain or in another one (see
// putDomainRow). Unlike boundKeys.hadLink, it reads a view, so any goroutine may call it.
func readHadLink(view *store.View, key string) (had bool, err error) {
	_, had, err = view.Get(store.Links, []byte(key))
	if had || err != nil {
		return had, err
	}

	_, had, err = view.Get(store.Links, []byte(schema.DomainRowPrefix+key))
	return had, err
}
