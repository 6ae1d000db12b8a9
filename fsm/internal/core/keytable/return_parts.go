package keytable

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// MaxReturn is the maximum number of keys in one ReturnKeys command. There is a limit because other writes
// wait while the command is applied. The value must not change, because ReturnParts has to split a retry into
// the same parts as the original request.
const MaxReturn = 1000

// ReturnParts splits a request to give back many keys into commands of at most MaxReturn keys, so that no
// command delays other writes for long. The request includes a receipt, the signed proof that the caller was
// given these keys. ReturnParts verifies the receipt with secret, and signs a new one for each command.
//
// If ReturnParts finds a key that cannot be given back, the first command consists of just that key. The state
// machine will refuse that command, so the request fails before it has changed anything.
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

// splitReturn builds the commands that give back keys. Each command has at most MaxReturn keys, and a signed
// proof (receipt) that the caller was given those keys.
//
// If a key in the first command cannot be given back, that whole command fails. Later commands normally just
// skip such a key, because once the first command has taken effect, it is too late to refuse the request.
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

// findUnreturnable checks in advance whether a caller can give back the listed keys, which must be sorted by
// their number (pos). If it finds a problem, it returns a minimal list that [Tables.Return] is sure to refuse:
//
//   - one key that a link uses or has used;
//   - one key that is no longer the caller's, for example because it was given back already; or
//   - the same key twice, if the request repeats that key.
//
// Otherwise it returns nil. Return may still refuse the keys, because it makes further checks.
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

	// Return also refuses keys below tier.row.Floor, and keys that were leased before the log lost entries.
	return nil, nil
}

// readHadLink reports whether a key has or had a link in any domain (see putDomainRow). Unlike
// boundKeys.hadLink, it reads a view, so any goroutine may call it.
func readHadLink(view *store.View, key string) (had bool, err error) {
	_, had, err = view.Get(store.Links, []byte(key))
	if had || err != nil {
		return had, err
	}

	_, had, err = view.Get(store.Links, []byte(schema.DomainRowPrefix+key))
	return had, err
}
