package issuer

import (
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// encoder returns the encoder for a key space's keys of one length. lengthID identifies that
// length as pb.Grant.Space does, and perm is its permutation.
//
// It caches the last encoder: each request with an idempotency key needs one, and creating one
// computes the position of every reserved word, which takes a decryption.
func (is *Issuer) encoder(space string, lengthID uint32, perm *keyspace.Permutation) keybuf.Encoder {
	cached := is.cachedEncoder.Load()
	if cached != nil && cached.Perm == perm && cached.Space == lengthID {
		return *cached
	}

	// Reserved words are paths, which only links can collide with.
	var reserved []string
	if is.cfg.Machine.HasLinks(space) {
		reserved = is.cfg.Reserved
	}

	encoder := keybuf.NewEncoder(lengthID, perm, reserved, is.cfg.Machine.Blocklist(perm))
	is.cachedEncoder.Store(&encoder)
	return encoder
}

// newestEncoder returns the encoder for a key space's newest length. A buffer gets it when it
// opens.
func (is *Issuer) newestEncoder(space string) (keybuf.Encoder, error) {
	perm, lengthID, err := is.cfg.Machine.Space(space)
	if err != nil {
		return keybuf.Encoder{}, err
	}

	// Grants call the first length 0, whatever its id is.
	if !is.hasGrown(space) {
		lengthID = 0
	}
	return is.encoder(space, lengthID, perm), nil
}

// grantEncoder returns the encoder for the grants of one lease. This node must have applied the
// lease. Until then, the key space may grow, or a restore may replace its permutation.
func (is *Issuer) grantEncoder(space string, grants []*pb.Grant) (keybuf.Encoder, error) {
	var lengthID uint32
	if len(grants) > 0 {
		lengthID = grants[0].Space
	}

	perm, _, err := is.cfg.Machine.GrantSpace(space, lengthID)
	if err != nil {
		return keybuf.Encoder{}, err
	}
	return is.encoder(space, lengthID, perm), nil
}

// Encode returns the keys of a lease, without reserved words and keys that contain a blocked word.
// This node must have applied the lease.
func (is *Issuer) Encode(space string, grants []*pb.Grant) ([]keybuf.Grant, error) {
	encoder, err := is.grantEncoder(space, grants)
	if err != nil {
		return nil, err
	}
	return encoder.Encode(grants), nil
}

// hasGrown reports whether the key space has keys of several lengths.
func (is *Issuer) hasGrown(space string) bool {
	_, firstID, _ := is.cfg.Machine.GrantSpace(space, 0)
	_, newestID, err := is.cfg.Machine.Space(space)
	return err == nil && firstID != newestID
}
