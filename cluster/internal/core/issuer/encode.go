package issuer

import (
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// encoder returns the encoder for one tier of a key space, that is, for all its keys of one length. Every key has a
// number, and the encoder computes the key from that number with the permutation perm. tierID is the tier's id, or
// 0 for the first tier.
//
// Creating an encoder is slow, so the most recent one is cached. That matters for requests with an idempotency key:
// they bypass the leader's buffer of ready keys, so their keys are computed anew for each request.
func (is *Issuer) encoder(space string, tierID uint32, perm *keyspace.Permutation) keybuf.Encoder {
	cached := is.cachedEncoder.Load()
	if cached != nil && cached.Perm == perm && cached.Space == tierID {
		return *cached
	}

	// Reserved words are routes of the HTTP server, so only the key of a link can collide with one.
	var reserved []string
	if is.cfg.Machine.HasLinks(space) {
		reserved = is.cfg.Reserved
	}

	// This is the slow step: it decrypts every reserved word to find its number.
	encoder := keybuf.NewEncoder(tierID, perm, reserved, is.cfg.Machine.Blocklist(perm))
	is.cachedEncoder.Store(&encoder)
	return encoder
}

// newestEncoder returns the encoder for a key space's newest tier. A buffer gets it when it opens.
func (is *Issuer) newestEncoder(space string) (keybuf.Encoder, error) {
	perm, tierID, err := is.cfg.Machine.Space(space)
	if err != nil {
		return keybuf.Encoder{}, err
	}

	// The encoder must identify the tier as grants do: by 0 for the first tier, and by the real id only for
	// later tiers.
	if !is.hasGrown(space) {
		tierID = 0
	}
	return is.encoder(space, tierID, perm), nil
}

// grantEncoder returns the encoder that turns the key numbers in grants into keys. The grants are the ranges of
// numbers that one Lease command has reserved.
//
// Call grantEncoder only after this node has applied that command. Until then, the node may also lack earlier
// log entries that change how numbers map to keys, for example by adding a key length or restoring a backup.
func (is *Issuer) grantEncoder(space string, grants []*pb.Grant) (keybuf.Encoder, error) {
	var tierID uint32
	if len(grants) > 0 {
		tierID = grants[0].Space
	}

	perm, _, err := is.cfg.Machine.GrantSpace(space, tierID)
	if err != nil {
		return keybuf.Encoder{}, err
	}
	return is.encoder(space, tierID, perm), nil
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

// hasGrown reports whether the key space has more than one tier.
func (is *Issuer) hasGrown(space string) bool {
	_, firstID, _ := is.cfg.Machine.GrantSpace(space, 0)
	_, newestID, err := is.cfg.Machine.Space(space)
	return err == nil && firstID != newestID
}
