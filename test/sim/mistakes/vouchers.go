package mistakes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// voucher is what the shop knows about one voucher code. Clones of the books share its slices, so
// they are only replaced, with union.
type voucher struct {
	code      string
	label     string // no other batch has it
	uses      uint64
	index     uint64 // of the log entry with its batch
	mayBeLost bool   // a repair was allowed to lose its batch

	// A change is the reference of a redemption, or else the word revocation.
	requests []string // the changes that the shop has asked for, whatever the answer was
	changes  []string // those that have succeeded
}

const revocation = "revocation"

func (v voucher) isSame(other voucher) bool { return v.code == other.code && v.label == other.label }

// merged returns v with the changes that another history has made to it.
func (v voucher) merged(other voucher) voucher {
	v.requests = union(v.requests, other.requests)
	v.changes = union(v.changes, other.changes)
	return v
}

func union(some, others []string) []string {
	all := slices.Concat(some, others)
	slices.Sort(all)
	return slices.Compact(all)
}

// usesAfter returns the uses that are left after some changes.
func (v voucher) usesAfter(changes []string) uint64 {
	if slices.Contains(changes, revocation) {
		return 0
	}
	return v.uses - min(v.uses, uint64(len(changes)))
}

// command returns the command for a change.
func (v voucher) command(change string) *pb.ChangeCode {
	if change == revocation {
		return &pb.ChangeCode{Action: pb.ChangeCode_REVOKE, Keyspace: giftSpace, Code: v.code}
	}
	return &pb.ChangeCode{Action: pb.ChangeCode_REDEEM, Keyspace: giftSpace, Code: v.code, Reference: change}
}

// record notes a change that has succeeded, and returns an error if it should not have.
func (v *voucher) record(change string) error {
	if change != revocation && v.usesAfter(v.changes) == 0 {
		return fmt.Errorf("%s redeems %s, which had %d uses before %v", change, v.code, v.uses, v.changes)
	}

	v.changes = union(v.changes, []string{change})
	return nil
}

// check returns an error if the state of a code contradicts what the shop was told.
func (v voucher) check(state fsm.CodeState) error {
	switch {
	case state.Take == nil && v.mayBeLost:
		return nil
	case state.Take == nil:
		return fmt.Errorf("%s of %q was acknowledged at index %d, and is %s", v.code, v.label, v.index, state.Refusal)
	case state.Take.Label != v.label || state.Take.Uses != v.uses:
		return fmt.Errorf("%s was issued in %q with %d uses, and is in %q with %d", v.code, v.label, v.uses, state.Take.Label, state.Take.Uses)
	}

	var left uint64
	if state.Refusal == pb.Code_OK {
		left = state.UsesLeft
	}
	if left > v.usesAfter(v.changes) || left < v.usesAfter(v.requests) {
		return fmt.Errorf("%s has %d of its %d uses left; the shop has asked for %v, and has got %v", v.code, left, v.uses, v.requests, v.changes)
	}
	return nil
}

// resumeRedeeming follows the manual: the admin accepts the loss, and the shop repeats its changes.
func (a *admin) resumeRedeeming() {
	a.note("redeeming is resumed")
	a.ask(a.members, func(ctx context.Context, node *cluster.Node) error {
		_, err := node.UpdateKeyspace(ctx, &pb.UpdateKeyspace{Keyspace: giftSpace, AcceptLostRedemptions: true}, nil)
		return err
	})

	harmless := []error{fsm.ErrCodeNotIssued, fsm.ErrCodeRevoked, fsm.ErrCodeRedeemed}
	for _, v := range a.books.vouchers {
		for _, change := range v.changes {
			a.ask(a.members, func(ctx context.Context, node *cluster.Node) error {
				_, outcome := node.ChangeCode(ctx, v.command(change), nil)
				if slices.ContainsFunc(harmless, func(refusal error) bool { return errors.Is(outcome.Err, refusal) }) {
					return nil
				}
				return outcome.Err
			})
		}
	}
}

// judgeVouchers verifies each voucher, and forgets those that were rightly lost.
func (a *admin) judgeVouchers() {
	var codes fsm.CodeReader
	a.ask(a.shuffled(a.members), func(ctx context.Context, node *cluster.Node) (err error) {
		codes, err = node.Codes(ctx, cluster.Linearizable, giftSpace)
		return err
	})

	var kept []voucher
	for _, v := range a.books.vouchers {
		state, err := codes.Verify(v.code)
		if err == nil {
			err = v.check(state)
		}
		if err != nil {
			a.fail("vouchers", "%v", err)
		}

		if state.Take != nil {
			v.mayBeLost = false
			kept = append(kept, v)
		}
	}
	a.locked(func() { a.books.vouchers = kept })
}
