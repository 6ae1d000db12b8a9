package issuer

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// WithoutKeys lets an admin exclude keys from being issued, even if they are already in the leader's buffer.
// It makes sure that the buffer holds none of the given keys, and then runs the propose callback, which
// writes the exclusion to the log.
//
// If the buffer holds any of the keys, WithoutKeys empties it, and marks all its keys as unused again. The
// buffer is not refilled until the callback returns.
//
// The callback receives the current term. It must make the exclusion take effect only in that term, because
// the next leader's buffer may hold the keys.
func (is *Issuer) WithoutKeys(ctx context.Context, space string, keys []string, propose func(term uint64)) error {
	space = SpaceName(space)

	// A redeemable key space has no buffer.
	if is.cfg.Machine.IsRedeemable(space) {
		term, err := is.cfg.Leadership.Leading()
		if err != nil {
			return err
		}
		propose(term)
		return nil
	}

	b, term, err := is.lockBuffer(ctx, space)
	if err != nil {
		return err
	}
	defer b.Leasing.Unlock()

	if is.holdsAny(b, space, keys) {
		if err := is.releaseOpenBuffer(ctx, space, b); err != nil {
			return err
		}
	}

	propose(term)
	return nil
}

// lockBuffer returns the buffer from which the leader currently issues the keys of a key space, and the current
// term. It returns with the buffer's Leasing lock held. A refill needs that lock too, so if the caller empties the
// buffer, the buffer is not refilled until the caller unlocks it.
func (is *Issuer) lockBuffer(ctx context.Context, space string) (b *keybuf.Buffer, term uint64, err error) {
	b, err = is.bufferOf(space)
	if err != nil {
		return nil, 0, err
	}
	if b.Leasing.Lock(ctx) != nil {
		return nil, 0, failure.ErrBusy
	}

	// During the wait, the term may have ended or begun again (Leadership.Restart). Then b may no
	// longer be the open buffer.
	term, err = is.cfg.Leadership.Leading()
	if err != nil || is.cfg.Leadership.Paused() || is.buffersOf(term)[space] != b {
		b.Leasing.Unlock()
		return nil, 0, failure.ErrNotLeader
	}
	return b, term, nil
}

// holdsAny reports whether the buffer may still hand out one of the keys. If so, it must be emptied
// before they are excluded.
func (is *Issuer) holdsAny(b *keybuf.Buffer, space string, keys []string) bool {
	for _, text := range keys {
		key := is.cfg.Machine.RespellKey(space, text)
		_, tierID, pos, ok, _ := is.cfg.Machine.Locate(space, key)
		if !ok {
			continue
		}
		if held, _, _ := b.Holds(tierID, pos); held {
			return true
		}
	}
	return false
}

// releaseOpenBuffer empties a buffer and proposes a log entry that marks its keys as unused again. The leader
// keeps serving meanwhile. The caller must hold b.Leasing, so that the buffer is not refilled.
func (is *Issuer) releaseOpenBuffer(ctx context.Context, space string, b *keybuf.Buffer) error {
	grants := b.Surrender()
	// An empty buffer has set no keys aside, so it needs neither a release nor EndSurrender.
	if len(grants) == 0 {
		return nil
	}
	return is.releaseSurrendered(ctx, space, b, grants)
}

// releaseSurrendered returns the keys that the buffer has set aside to unused_keys, and ends their
// surrender. The caller holds Leasing.
func (is *Issuer) releaseSurrendered(ctx context.Context, space string, b *keybuf.Buffer, grants []*pb.Grant) error {
	cmd := releaseCommand(&pb.Release{Keyspace: space, Grants: grants})
	_, err := is.proposeInTerm(ctx, cmd).Get()

	// The buffer takes the keys back only if the release has certainly failed. Otherwise another
	// lease could grant them too, and they would be issued twice.
	outcomeUnknown := failure.MaybeDone(err)
	b.EndSurrender(err != nil && !outcomeUnknown)
	if outcomeUnknown {
		return retryableError(ctx)
	}
	return err
}
