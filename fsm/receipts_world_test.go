package fsm

import "github.com/kgs-cluster/kgs/fsm/pb"

func (w *world) drawReturn() *pb.Command {
	g := w.grant()
	s := w.model.Space(g.space)
	if s == nil {
		s = w.model.Spaces[0]
	}
	op := &pb.ReturnKeys{Receipt: w.receipt(g), As: w.owner(), Partly: w.chance(4, "partly")}
	for range w.draw(4, "returned") {
		pos := w.between(g.From, g.From+max(g.Count, 1)-1, "returned pos")
		op.Keys = append(op.Keys, w.written(s.Row, pos))
	}
	if w.chance(8, "a wrong key") {
		op.Keys = append(op.Keys, w.key())
	}
	return cmd(op)
}

// receipt returns the receipt of a grant, for a random owner. Some are forged.
func (w *world) receipt(g worldGrant) []byte {
	s := w.model.Space(g.space)
	if s == nil {
		s = w.model.Spaces[0]
	}
	receipt := Receipt{Space: s.Row.Id, Grants: []Grant{{Lease: g.Lease, From: g.From, Count: g.Count}}}
	signed := receipt.SealOwned(w.owner(), nil, testSecret)
	if w.chance(3, "an old receipt") {
		signed = receipt.SealFor(w.owner(), nil, testSecret)
	}
	if w.chance(12, "a forged receipt") {
		signed[5] ^= 1
	}
	return signed
}
