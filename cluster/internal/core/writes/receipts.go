package writes

import (
	"context"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// longReceipt is the size in bytes above which a receipt does not go into the log with a link.
const longReceipt = 2 * fsm.ReceiptSize

// invalidReceipt replaces a long receipt that does not prove the key. The state machine refuses
// it with the same error, and remembers that for an idempotency key.
var invalidReceipt = []byte{0}

// shortenReceipts keeps long receipts out of the log. A client that creates a link under a key that it took earlier
// can send a receipt, as proof that it took the key. One receipt may cover thousands of keys, and would go into the
// log in full once for every link. So shortenReceipts replaces each long receipt by a short receipt that covers
// only the link's key.
//
// The commands are changed in place, but each changed command gets a copy of its CreateLink, because the caller may
// still use the original.
func (w *Writer) shortenReceipts(ctx context.Context, commands []*pb.Command) error {
	proofs := proofCache{machine: w.cfg.Machine}
	caughtUp := false

	for _, cmd := range commands {
		op := cmd.GetCreateLink()
		if len(op.GetReceipt()) <= longReceipt {
			continue
		}

		short := proofs.shortReceipt(op)
		if short == nil && !caughtUp {
			// The receipt may be valid, but this node may lag: it may not know the key space yet,
			// or the secret that signs receipts.
			if err := w.cfg.Reads.CatchUp(ctx); err != nil {
				return err
			}
			caughtUp = true
			proofs.forget()
			short = proofs.shortReceipt(op)
		}

		// The refusal is left to the state machine, which stores it under the idempotency key.
		if short == nil {
			short = invalidReceipt
		}
		cmd.Op = &pb.Command_CreateLink{CreateLink: withReceipt(op, short)}
	}
	return nil
}

// proofCache verifies each receipt of a batch only once. A proof is a verified receipt.
type proofCache struct {
	machine *fsm.Machine
	opened  map[proofKey]*fsm.Proof // nil for an invalid receipt
}

// proofKey identifies a receipt and the owner who presents it. Links that share a receipt share
// its memory, so the address and the size stand for its bytes.
type proofKey struct {
	owner string
	start *byte
	size  int
}

// shortReceipt returns a receipt for op's taken key alone, or nil if op's receipt does not prove
// that the key was taken. The short receipt goes into the log in place of one for many keys.
func (c *proofCache) shortReceipt(op *pb.CreateLink) []byte {
	key := proofKey{owner: op.Link.GetOwner(), start: &op.Receipt[0], size: len(op.Receipt)}
	proof, cached := c.opened[key]
	if !cached {
		if c.opened == nil {
			c.opened = map[proofKey]*fsm.Proof{}
		}
		proof = c.machine.OpenProof(key.owner, op.Receipt)
		c.opened[key] = proof
	}
	return proof.For(op.TakenKey)
}

// forget empties the cache, so that each receipt is verified again.
func (c *proofCache) forget() { c.opened = nil }

// withReceipt returns a shallow copy of op with another receipt. It copies by reflection, because
// a protobuf message must not be copied by assignment.
func withReceipt(op *pb.CreateLink, receipt []byte) *pb.CreateLink {
	copied := &pb.CreateLink{}
	op.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		copied.ProtoReflect().Set(field, value)
		return true
	})
	copied.Receipt = receipt
	return copied
}
