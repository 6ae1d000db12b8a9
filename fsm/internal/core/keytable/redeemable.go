package keytable

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Only LeaseCodes leases the keys of a redeemable key space, so no buffer gets them. They are
// never returned or bound to links. Aliases ignore such a key space: a refused alias would tell
// anybody that a code is issued.

// CodeLengths returns the lengths of a redeemable key space, or a refusal.
func (t *Tables) CodeLengths(name string) ([]spacerow.Length, *pb.Result) {
	spaces, refused := t.lengthsOf(name)
	if refused != nil {
		return nil, refused
	}
	if !spaces[0].row.Redeemable {
		return nil, refusal.New(pb.Code_NOT_REDEEMABLE, "%q", spaces[0].row.Name)
	}
	lengths := make([]spacerow.Length, len(spaces))
	for i, s := range spaces {
		lengths[i] = s.length()
	}
	return lengths, nil
}

// Redeemable returns the ids of the first lengths of all redeemable key spaces.
func (t *Tables) Redeemable() []uint32 { return spacerow.Redeemable(rowsOf(t.spaces)) }

// LeaseCodes leases up to count positions for a batch of codes, and generates them first if
// necessary. The key space must exist. spans are the grants together with the leased positions
// that have a blocked word.
func (t *Tables) LeaseCodes(op *pb.TakeCodes, count uint64) (_ *pb.Result, spans []keyspace.Run) {
	lengths, _ := t.lengthsOf(op.Keyspace)
	if s := lengths[len(lengths)-1]; s.row.Unused < count || s.row.ClaimFrom != "" {
		t.Generate(&pb.Generate{Keyspace: op.Keyspace, Count: max(count, GenerateAhead(s.perm.Size()))})
	}
	result, m := t.lease(lengths, &pb.Lease{Count: count, Direct: true, Owner: op.Owner, Jump: op.Jump})
	return result, m.spans
}

// refuseRedeemable returns a refusal if the key space is redeemable.
func (t *Tables) refuseRedeemable(name string) *pb.Result {
	if lengths := t.lengths[cmp.Or(name, spacerow.Default)]; lengths != nil && lengths[0].row.Redeemable {
		return refusal.New(pb.Code_REDEEMABLE, "%q", lengths[0].row.Name)
	}
	return nil
}

// Need returns a refusal unless name is "" or the name of a key space.
func (t *Tables) Need(name string) (refused *pb.Result) {
	if name != "" {
		_, refused = t.lengthsOf(name)
	}
	return refused
}
