// Package keyrequests serves a client's requests for keys on the node that the client has
// reached: it takes keys, signs their receipts, and returns and excludes keys. It holds no keys
// itself. They come from the leader's issuer, or from the log.
//
// Usage computes how much of a key space is used, and when it runs out.
package keyrequests

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/cluster/internal/core/writes"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Handler takes and returns keys. It is safe for concurrent use.
type Handler struct {
	Machine *fsm.Machine
	Issuer  *issuer.Issuer // has keys only while this node leads
	Router  *forward.Router
	Writes  writes.Committer
	Reads   reads.Waiter
	Spawn   func(func(context.Context)) // runs a task that the node awaits when it closes
}

// SpaceID returns the id of a key space, which may just have been created through another node.
func (h *Handler) SpaceID(ctx context.Context, space string) (uint32, error) {
	_, id, err := h.Machine.GrantSpace(space, 0)
	if err == nil {
		return id, nil
	}
	if err := h.Reads.CatchUp(ctx); err != nil {
		return 0, err
	}
	_, id, err = h.Machine.GrantSpace(space, 0)
	return id, err
}

// Take takes keys from the leader's buffer. If this node leads, they are nearly always there, and
// nothing waits.
func (h *Handler) Take(ctx context.Context, space string, count int) (grants []keybuf.Grant, err error) {
	if grants, ok := h.Issuer.TakeBuffered(space, count); ok {
		return grants, nil
	}
	err = h.Router.Retry(ctx, func(ctx context.Context, to forward.Ref) error {
		grants, err = to.TakeKeys(ctx, space, count)
		return err
	})
	if errors.Is(err, fsm.ErrOutcomeUnknown) {
		err = failure.ErrNoLeader // keys may have been lost on the way, but the caller has none
	}
	return grants, err
}

// TakeOnce takes keys with an idempotency key. It leases them directly from the log, which
// records the positions, so that a retry gets the same keys. The result is that of the last
// lease.
func (h *Handler) TakeOnce(ctx context.Context, space string, count uint64, owner string, idem *pb.IdempotencyKey) (grants []keybuf.Grant, r *pb.Result, err error) {
	for n, left := 0, count; left > 0; n++ { // lease again if the lease has reached a limit, or had reserved words
		lease := &pb.Lease{Keyspace: space, Count: left, Direct: true, Owner: owner}
		var leased []keybuf.Grant
		if leased, r, err = h.lease(ctx, space, &pb.Command{Idempotency: partKey(idem, n), Op: &pb.Command_Lease{Lease: lease}}); err != nil {
			return nil, nil, err
		}
		// On a retry, a stored lease may have more keys than are missing, if the record of the
		// previous one has expired.
		grants = keybuf.First(keybuf.SameLength(grants, leased), count)
		left = count - keybuf.CountKeys(grants)
	}
	return grants, r, nil
}

// TakeCodes issues the codes of a redeemable key space through the log.
func (h *Handler) TakeCodes(ctx context.Context, op *pb.TakeCodes, idem *pb.IdempotencyKey) ([]keybuf.Grant, *pb.Result, error) {
	return h.lease(ctx, op.Keyspace, &pb.Command{Idempotency: idem, Op: &pb.Command_TakeCodes{TakeCodes: op}})
}

// lease writes a command whose result grants positions, and returns their keys.
func (h *Handler) lease(ctx context.Context, space string, cmd *pb.Command) ([]keybuf.Grant, *pb.Result, error) {
	r, err := h.Writes.Write(ctx, []*pb.Command{cmd})[0].Get()
	if err != nil {
		return nil, nil, err
	}
	grants, err := h.Issuer.Encode(space, r.Grants)
	return grants, r, err
}

// Receipt returns the signed proof that owner has taken the grants from the key space with this id.
func (h *Handler) Receipt(space uint32, grants []keybuf.Grant, owner string) []byte {
	receipt := fsm.Receipt{Space: cmp.Or(grants[0].Space, space), Grants: make([]fsm.Grant, 0, 1)}
	for _, g := range grants {
		if last := len(receipt.Grants) - 1; last >= 0 && receipt.Grants[last].Lease == g.Lease &&
			receipt.Grants[last].From+receipt.Grants[last].Count == g.From {
			receipt.Grants[last].Count += g.Count
		} else {
			receipt.Grants = append(receipt.Grants, fsm.Grant{Lease: g.Lease, From: g.From, Count: g.Count})
		}
	}

	seal := receipt.SealOwned
	if h.Machine.Version() < cmdset.OwnedReceipts {
		seal = receipt.SealFor
	}
	return seal(owner, make([]byte, 0, fsm.ReceiptSize), h.Machine.ReceiptSecret())
}

// partKey returns the idempotency key of a request's nth command, counted from 0.
func partKey(idem *pb.IdempotencyKey, n int) *pb.IdempotencyKey {
	if idem == nil || n == 0 {
		return idem
	}
	return &pb.IdempotencyKey{Key: fmt.Sprintf("%s\x00%d", idem.Key, n), Fingerprint: idem.Fingerprint}
}
