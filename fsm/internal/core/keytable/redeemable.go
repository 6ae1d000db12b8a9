package keytable

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A redeemable key space is one whose keys are voucher codes. The leader reserves ordinary keys in advance
// and hands them out from memory, but it never does that with codes: each batch of codes is reserved on
// request, by LeaseCodes. A code cannot be given back for reuse, or serve as the key of a link.
//
// A user may still choose a name for a link (an alias) that happens to equal a voucher code. Refusing that
// name would tell the user that the code has been issued.

// CodeTiers returns the tiers of a redeemable key space, or a refusal.
func (t *Tables) CodeTiers(name string) ([]spacerow.Tier, *pb.Result) {
	tiers, refused := t.tiersOf(name)
	if refused != nil {
		return nil, refused
	}
	if !tiers[0].row.Redeemable {
		return nil, refusal.New(pb.Code_NOT_REDEEMABLE, "%q", tiers[0].row.Name)
	}
	return describeAll(tiers), nil
}

// Redeemable returns the ids of the first tiers of all redeemable key spaces.
func (t *Tables) Redeemable() []uint32 { return spacerow.Redeemable(rowsOf(t.all)) }

// LeaseCodes reserves up to count voucher codes for one batch, and marks them as used. If too few unused
// codes are ready, it generates more first. The key space must exist.
//
// Every code has a number, and LeaseCodes returns the ranges of reserved numbers in two forms. For example, it
// reserves 100 to 199, but code 150 contains a blocked word:
//
//   - The result's Grants are the codes to issue: 100 to 149, and 151 to 199.
//   - spans is a more compact form to store with the batch. It includes codes with blocked words: 100 to 199.
//
// Neither form includes codes that an admin has excluded.
func (t *Tables) LeaseCodes(op *pb.TakeCodes, count uint64) (_ *pb.Result, spans []keyspace.Run) {
	if refused := t.refuseIssuing(op.Keyspace); refused != nil {
		return refused, nil
	}

	tiers, _ := t.tiersOf(op.Keyspace)
	last := lastOf(tiers)
	// A restore, or a recovery that adds a tier, can leave the search for aliases pending, and
	// then leases are refused. No alias can claim a code, so Generate usually ends that search at once.
	if last.row.Unused < count || last.isClaimingAliases() {
		// The result does not matter: if too few keys are unused afterwards, the lease is refused.
		wanted := max(count, GenerateAhead(last.perm.Size()))
		t.Generate(&pb.Generate{Keyspace: op.Keyspace, Count: wanted})
	}

	lease := &pb.Lease{Count: count, Direct: true, Owner: op.Owner, Jump: op.Jump}
	result, leased := t.lease(tiers, lease)
	return result, leased.notExcluded
}

// refuseRedeemable returns a refusal if the key space is redeemable, because codes are never
// buffered and get no links. It returns nil for an unknown name.
func (t *Tables) refuseRedeemable(name string) *pb.Result {
	tiers := t.byName[cmp.Or(name, spacerow.Default)]
	if tiers != nil && tiers[0].row.Redeemable {
		return refusal.New(pb.Code_REDEEMABLE, "%q", tiers[0].row.Name)
	}
	return nil
}
