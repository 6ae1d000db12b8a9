package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// TakeKeys issues keys. Nobody else ever gets them.
func (n *Node) TakeKeys(ctx context.Context, r TakeRequest) (Keys, error) {
	if r.Count < 1 {
		return Keys{}, fmt.Errorf("cluster: %d keys asked for", r.Count)
	}
	if err := n.reads.AwaitFormed(ctx); err != nil {
		return Keys{}, err
	}
	_, id, err := n.machine.GrantSpace(r.Keyspace, 0)
	if err != nil { // it may have been created through another node
		if err := n.reads.CatchUp(ctx); err != nil {
			return Keys{}, err
		}
		if _, id, err = n.machine.GrantSpace(r.Keyspace, 0); err != nil {
			return Keys{}, err
		}
	}
	keys := Keys{Keyspace: r.Keyspace}
	if keys.Keyspace == "" {
		keys.Keyspace = fsm.DefaultKeyspace
	}
	var grants []keybuf.Grant
	switch {
	case r.Terms != CodeTerms{} || n.machine.IsRedeemable(r.Keyspace):
		grants, err = n.takeCodes(ctx, r, &keys)
	case r.Idempotency != nil:
		grants, err = n.takeOnce(ctx, r, &keys)
	default:
		grants, err = n.takeKeys(ctx, r.Keyspace, r.Count)
	}
	if errors.Is(err, fsm.ErrNotEnoughUnused) {
		err = fmt.Errorf("%w: %w", fsm.ErrKeyspaceExhausted, err)
	}
	if err != nil {
		return Keys{}, err
	}
	receipt := fsm.Receipt{Space: cmp.Or(grants[0].Space, id), Grants: make([]fsm.Grant, 0, 1)}
	for _, g := range grants {
		if last := len(receipt.Grants) - 1; last >= 0 && receipt.Grants[last].Lease == g.Lease &&
			receipt.Grants[last].From+receipt.Grants[last].Count == g.From {
			receipt.Grants[last].Count += g.Count
		} else {
			receipt.Grants = append(receipt.Grants, fsm.Grant{Lease: g.Lease, From: g.From, Count: g.Count})
		}
	}
	keys.Length = len(grants[0].Keys) / int(grants[0].Count)
	keys.Bytes = grants[0].Keys
	for _, g := range grants[1:] {
		keys.Bytes = append(keys.Bytes, g.Keys...)
	}
	seal := receipt.SealOwned
	if n.machine.Version() < cmdset.OwnedReceipts {
		seal = receipt.SealFor
	}
	keys.Receipt = seal(r.Owner, make([]byte, 0, fsm.ReceiptSize), n.machine.ReceiptSecret())
	return keys, nil
}

// takeKeys takes keys from the leader's buffer. If this node leads, they are nearly always there, and
// nothing waits.
func (n *Node) takeKeys(ctx context.Context, space string, count int) (grants []keybuf.Grant, err error) {
	if grants, ok := n.keys.TakeBuffered(space, count, nil); ok {
		return grants, nil
	}
	err = n.leader.Retry(ctx, func(ctx context.Context, to forward.Ref) error {
		grants, err = to.TakeKeys(ctx, space, count)
		return err
	})
	if errors.Is(err, fsm.ErrOutcomeUnknown) {
		err = ErrNoLeader // keys may have been lost on the way, but the caller has none
	}
	return grants, err
}

// takeOnce takes keys with an idempotency key. It leases them directly from the log, which records the
// positions, so that a repeated request gets the same keys.
func (n *Node) takeOnce(ctx context.Context, r TakeRequest, keys *Keys) ([]keybuf.Grant, error) {
	var grants []keybuf.Grant
	left := uint64(r.Count)
	for part := 0; left > 0; part++ { // a second part replaces blocked keys of the first, see also keybuf.SameLength
		leased, err := n.writes.WriteOne(ctx, &pb.Command{
			Idempotency: r.Idempotency.part(part).command(),
			Op:          &pb.Command_Lease{Lease: &pb.Lease{Keyspace: r.Keyspace, Count: left, Direct: true, Owner: r.Owner}},
		})
		if err != nil {
			return nil, err
		}
		keys.Index, keys.Replayed = leased.Index, leased.Replayed
		encoded, err := n.keys.Encode(r.Keyspace, leased.Grants)
		if err != nil {
			return nil, err
		}
		// A stored part can have more keys than are missing, if the one before it had expired.
		grants = keybuf.First(keybuf.SameLength(grants, encoded), uint64(r.Count))
		left = uint64(r.Count) - keybuf.CountKeys(grants)
	}
	return grants, nil
}

// ReturnKeys takes back keys. If one of them cannot be returned, none is. The receipt proves that they were issued
// to the owner as. If as is empty, the keys must have been taken without a token.
//
// Many keys take several log entries, so that others can write in between. If one of them
// is bound or returned by somebody else meanwhile, all others are returned, and the error
// says so. Count is then set despite the error; if the outcome is unknown, it is a lower bound.
func (n *Node) ReturnKeys(ctx context.Context, as string, receipt []byte, keys []string, idem *Idempotency) Outcome {
	o := n.returnAll(ctx, &pb.ReturnKeys{As: as, Receipt: receipt, Keys: keys}, idem)
	if as != "" && errors.Is(o.Err, fsm.ErrInvalidReceipt) { // added here, because the state machine's texts are replicated
		o.Err = fmt.Errorf("%w, or the keys were taken by an owner other than %q", o.Err, as)
	}
	return o
}

// maxWholeReceipt is the size in bytes above which a return only logs the grants of its keys.
const maxWholeReceipt = 8 << 10

func (n *Node) returnAll(ctx context.Context, op *pb.ReturnKeys, idem *Idempotency) Outcome {
	keys := op.Keys
	whole := len(keys) <= fsm.MaxReturn && len(op.Receipt) <= maxWholeReceipt
	if whole || len(keys) == 0 || n.machine.Version() < cmdset.PartialReturns { // another node may not know the parts
		return outcomeOf(n.returnPart(ctx, op, idem))
	}
	if err := n.reads.CatchUp(ctx); err != nil {
		return Outcome{Err: err}
	}
	parts, err := n.machine.ReturnParts(op)
	if err != nil {
		return Outcome{Err: err}
	}
	first := outcomeOf(n.returnPart(ctx, parts[0], idem))
	if first.Err != nil || first.Count >= len(keys) { // a replayed answer from a version that did not split requests
		return first
	}
	// Finish even if the caller gives up, because it could not tell which keys are left.
	done := make(chan Outcome, 1)
	n.spawn(func(context.Context) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), await.MaxRequestTime)
		defer cancel()
		done <- n.returnOthers(ctx, first, len(keys), parts, idem)
	})
	select {
	case all := <-done:
		return all
	case <-ctx.Done():
		return Outcome{Count: first.Count, Err: fmt.Errorf("%w: %d keys are being returned", fsm.ErrOutcomeUnknown, len(keys))}
	}
}

// returnOthers returns all parts but the first one.
func (n *Node) returnOthers(ctx context.Context, all Outcome, keys int, parts []*pb.ReturnKeys, idem *Idempotency) Outcome {
	leftOut := ""
	for i, part := range parts[1:] {
		a := n.returnPart(ctx, part, idem.part(i+1))
		o := outcomeOf(a)
		if o.Err != nil {
			return Outcome{Count: all.Count, Err: fmt.Errorf("%w: at least %d of %d keys were returned: %v", fsm.ErrOutcomeUnknown, all.Count, keys, o.Err)}
		}
		leftOut = cmp.Or(leftOut, a.Result.Detail)
		o.Count += all.Count
		all = o
	}
	if all.Count < keys {
		all.Err = fmt.Errorf("%w: %s; the other %d keys were returned", fsm.ErrNotReturnable, leftOut, all.Count)
	}
	return all
}

func (n *Node) returnPart(ctx context.Context, op *pb.ReturnKeys, idem *Idempotency) propose.Answer {
	return n.writes.Write(ctx, []*pb.Command{{Idempotency: idem.command(), Op: &pb.Command_ReturnKeys{ReturnKeys: op}}})[0]
}

// Key returns the state of a key.
func (n *Node) Key(ctx context.Context, l Level, space, key string) (fsm.KeyState, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return fsm.KeyState{}, err
	}
	if n.machine.IsRedeemable(space) { // the answer would tell a guesser whether a code is issued
		return fsm.KeyState{}, fmt.Errorf("%w: %q", fsm.ErrRedeemable, space)
	}
	return n.machine.Key(space, key)
}

// KeyRows returns rows of used_keys or unused_keys, in order of key length, from the first one that starts
// at or after from.
func (n *Node) KeyRows(ctx context.Context, l Level, used bool, space string, from KeyPlace, limit int) ([]KeyRow, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return nil, err
	}
	table := store.UnusedKeys
	if used {
		table = store.UsedKeys
	}
	lengths, err := n.machine.Lengths(space)
	if err != nil {
		return nil, err
	}
	var all []KeyRow
	for _, of := range lengths {
		switch at := int(of.Length); {
		case at < from.Length || len(all) == limit:
			continue
		case at > from.Length:
			from.Position = 0
		}
		rows, err := n.machine.KeyRows(table, of.Id, from.Position, limit-len(all))
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			all = append(all, KeyRow{int(of.Length), row})
		}
	}
	return all, nil
}
