package cluster

import (
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// encoder returns the encoder for a key space's keys of one length, given by its permutation.
func (n *Node) encoder(space uint32, perm *keyspace.Permutation) keybuf.Encoder {
	return keybuf.NewEncoder(space, perm, n.cfg.Reserved, n.machine.Blocklist(perm))
}

// lastEncoder returns the encoder for a key space's newest length.
func (n *Node) lastEncoder(space string) (keybuf.Encoder, error) {
	perm, id, err := n.machine.Space(space)
	if err != nil {
		return keybuf.Encoder{}, err
	}
	if !n.hasGrown(space) {
		id = 0 // as in pb.Grant
	}
	return n.encoder(id, perm), nil
}

// grantEncoder returns the encoder for the grants of one lease, which this node has applied. Call
// it only then: before, the key space may grow, or a restore may replace its permutation.
func (n *Node) grantEncoder(space string, grants []*pb.Grant) (keybuf.Encoder, error) {
	var of uint32
	if len(grants) > 0 {
		of = grants[0].Space
	}
	perm, _, err := n.machine.GrantSpace(space, of)
	if err != nil {
		return keybuf.Encoder{}, err
	}
	return n.encoder(of, perm), nil
}

// encode returns the keys of a lease, without those that must not be issued.
func (n *Node) encode(space string, grants []*pb.Grant) ([]keybuf.Grant, error) {
	e, err := n.grantEncoder(space, grants)
	if err != nil {
		return nil, err
	}
	return e.Encode(grants), nil
}

// hasGrown reports whether the key space has keys of several lengths.
func (n *Node) hasGrown(space string) bool {
	_, first, _ := n.machine.GrantSpace(space, 0)
	_, last, err := n.machine.Space(space)
	return err == nil && first != last
}
