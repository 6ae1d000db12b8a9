package cluster

import (
	"context"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// ChangeCertificates changes the certificates from an ACME CA, or their lock. If it succeeds, this node has applied the change.
func (n *Node) ChangeCertificates(ctx context.Context, op *pb.ChangeCertificates) error {
	return n.mutate(ctx, nil, &pb.Command{Op: &pb.Command_ChangeCertificates{ChangeCertificates: op}}).Err
}

// Certificates returns the certificates from an ACME CA, with their private keys. With an error, it returns those
// that this node has.
func (n *Node) Certificates(ctx context.Context, l Level) (*fsm.CertificateSet, error) {
	err := n.catchUp(ctx, l)
	return n.machine.Certificates(), err
}
