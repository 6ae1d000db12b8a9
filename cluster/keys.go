package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// TakeKeys issues keys. Nobody else gets them, unless the caller returns them.
func (n *Node) TakeKeys(ctx context.Context, r TakeRequest) (Keys, error) {
	if r.Count < 1 {
		return Keys{}, fmt.Errorf("cluster: %d keys asked for", r.Count)
	}
	if err := n.reads.AwaitFormed(ctx); err != nil {
		return Keys{}, err
	}

	id, err := n.keyRequests.SpaceID(ctx, r.Keyspace)
	if err != nil {
		return Keys{}, err
	}

	var grants []keybuf.Grant
	var logged *pb.Result // nil for keys from the buffer
	switch {
	case r.Terms != CodeTerms{} || n.machine.IsRedeemable(r.Keyspace):
		grants, logged, err = n.keyRequests.TakeCodes(ctx, &pb.TakeCodes{
			Keyspace:  r.Keyspace,
			Count:     uint64(r.Count),
			Owner:     r.Owner,
			Label:     r.Terms.Label,
			Uses:      r.Terms.Uses,
			ExpiresAt: r.Terms.ExpiresAt,
			Ttl:       r.Terms.TTL.Milliseconds(),
		}, r.Idempotency.command())
	case r.Idempotency != nil && !r.Buffered:
		grants, logged, err = n.keyRequests.TakeOnce(ctx, r.Keyspace, uint64(r.Count), r.Owner, r.Idempotency.command())
	default:
		grants, err = n.keyRequests.TakeFromBuffer(ctx, r.Keyspace, r.Count)
	}

	if errors.Is(err, fsm.ErrNotEnoughUnused) {
		err = fmt.Errorf("%w: %w", fsm.ErrKeyspaceExhausted, err)
	}
	if err != nil {
		return Keys{}, err
	}

	keys := Keys{
		Keyspace:  cmp.Or(r.Keyspace, fsm.DefaultKeyspace),
		Length:    len(grants[0].Keys) / int(grants[0].Count),
		Bytes:     grants[0].Keys,
		Receipt:   n.keyRequests.Receipt(id, grants, r.Owner),
		Index:     logged.GetIndex(),
		Replayed:  logged.GetReplayed(),
		Take:      logged.GetTake(),
		ExpiresAt: logged.GetExpiresAt(),
	}

	for _, g := range grants[1:] {
		keys.Bytes = append(keys.Bytes, g.Keys...)
	}
	return keys, nil
}

// ReturnKeys takes back keys. If one of them cannot be returned, none is. The receipt proves
// that they were issued to the owner as. If as is empty, the keys must have been taken without
// a token.
//
// Many keys take several log entries, so that others can write in between. If one of them
// is bound or returned by somebody else meanwhile, all others are returned, and the error
// says so. Count is then set despite the error; if the outcome is unknown, it is a lower bound.
func (n *Node) ReturnKeys(ctx context.Context, as string, receipt []byte, keys []string, idem *Idempotency) Outcome {
	r := n.keyRequests.Return(ctx, &pb.ReturnKeys{As: as, Receipt: receipt, Keys: keys}, idem.command())
	o := Outcome{
		Err:      r.Err,
		Count:    r.Count,
		Index:    r.Last.GetIndex(),
		Replayed: r.Last.GetReplayed(),
		Key:      r.Last.GetKey(),
	}
	if as != "" && errors.Is(o.Err, fsm.ErrInvalidReceipt) { // added here, because the state machine's texts are replicated
		o.Err = fmt.Errorf("%w, or the keys were taken by an owner other than %q", o.Err, as)
	}
	return o
}

// ExcludeKeys makes sure that up to fsm.MaxExclude keys are never issued from now on, and
// revokes those that are issued codes. Texts that are no keys of the key space do not fail the
// call; the report counts them.
func (n *Node) ExcludeKeys(ctx context.Context, space string, keys []string, idem *Idempotency) (*pb.Excluded, Outcome) {
	a := n.keyRequests.Exclude(ctx, space, keys, idem.command())
	return a.Result.GetExcluded(), outcomeOf(a)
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

// KeyRows returns rows of used_keys or unused_keys, in order of key length, from the first one
// that starts at or after from.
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
