package issuer

import (
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// encoder returns the encoder for a key space's keys of one length, given by its permutation.
// It caches the last encoder: each request with an idempotency key needs one, and creating one
// decrypts all reserved words.
func (is *Issuer) encoder(name string, space uint32, perm *keyspace.Permutation) keybuf.Encoder {
	e := is.cached.Load()
	if e == nil || e.Perm != perm || e.Space != space {
		reserved := is.cfg.Reserved
		if !is.cfg.Machine.HasLinks(name) { // reserved words are paths, which only links can collide with
			reserved = nil
		}
		e = new(keybuf.NewEncoder(space, perm, reserved, is.cfg.Machine.Blocklist(perm)))
		is.cached.Store(e)
	}
	return *e
}

// lastEncoder returns the encoder for a key space's newest length.
func (is *Issuer) lastEncoder(space string) (keybuf.Encoder, error) {
	perm, id, err := is.cfg.Machine.Space(space)
	if err != nil {
		return keybuf.Encoder{}, err
	}
	if !is.hasGrown(space) {
		id = 0 // pb.Grant.Space is 0 for the first length
	}
	return is.encoder(space, id, perm), nil
}

// grantEncoder returns the encoder for the grants of one lease. This node must have applied the
// lease. Until then, the key space may grow, or a restore may replace its permutation.
func (is *Issuer) grantEncoder(space string, grants []*pb.Grant) (keybuf.Encoder, error) {
	var id uint32
	if len(grants) > 0 {
		id = grants[0].Space
	}
	perm, _, err := is.cfg.Machine.GrantSpace(space, id)
	if err != nil {
		return keybuf.Encoder{}, err
	}
	return is.encoder(space, id, perm), nil
}

// Encode returns the keys of a lease, without those that must not be issued.
func (is *Issuer) Encode(space string, grants []*pb.Grant) ([]keybuf.Grant, error) {
	e, err := is.grantEncoder(space, grants)
	if err != nil {
		return nil, err
	}
	return e.Encode(grants), nil
}

// hasGrown reports whether the key space has keys of several lengths.
func (is *Issuer) hasGrown(space string) bool {
	_, first, _ := is.cfg.Machine.GrantSpace(space, 0)
	_, last, err := is.cfg.Machine.Space(space)
	return err == nil && first != last
}
