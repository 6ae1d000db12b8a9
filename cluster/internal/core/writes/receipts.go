package writes

import (
	"context"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// longReceipt is the size in bytes above which a receipt does not go into the log with a link.
const longReceipt = 2 * fsm.ReceiptSize

// invalidReceipt replaces a long receipt that does not prove the key. The log refuses it with
// the same error, and remembers that for an idempotency key.
var invalidReceipt = []byte{0}

// shortenReceipts replaces the long receipt of each new link with one that covers only its key.
// It changes the commands, but copies their operations, which the caller may still use.
func (w *Writer) shortenReceipts(ctx context.Context, commands []*pb.Command) error {
	proofs, current := proofs{machine: w.cfg.Machine}, false
	for _, cmd := range commands {
		op := cmd.GetCreateLink()
		if len(op.GetReceipt()) <= longReceipt {
			continue
		}

		short := proofs.open(op).For(op.TakenKey)
		if short == nil && !current { // this node may not know the key space or the secret yet
			if err := w.cfg.Reads.CatchUp(ctx); err != nil {
				return err
			}
			proofs.opened, current = nil, true
			short = proofs.open(op).For(op.TakenKey)
		}

		if short == nil {
			short = invalidReceipt
		}
		cmd.Op = &pb.Command_CreateLink{CreateLink: withReceipt(op, short)}
	}

	return nil
}

// proofs opens each receipt of a batch once. Links that share a receipt share its memory, so
// the address identifies it.
type proofs struct {
	machine *fsm.Machine
	opened  map[proofKey]*fsm.Proof // nil for an invalid receipt
}

type proofKey struct {
	owner string
	start *byte
	size  int
}

func (p *proofs) open(op *pb.CreateLink) *fsm.Proof {
	key := proofKey{op.Link.GetOwner(), &op.Receipt[0], len(op.Receipt)}
	proof, ok := p.opened[key]
	if !ok {
		if p.opened == nil {
			p.opened = map[proofKey]*fsm.Proof{}
		}
		proof = p.machine.OpenProof(key.owner, op.Receipt)
		p.opened[key] = proof
	}
	return proof
}

// withReceipt returns a shallow copy of op with another receipt.
func withReceipt(op *pb.CreateLink, receipt []byte) *pb.CreateLink {
	copied := &pb.CreateLink{}
	op.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		copied.ProtoReflect().Set(field, value)
		return true
	})
	copied.Receipt = receipt
	return copied
}
