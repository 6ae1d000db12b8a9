package issuer

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
)

// An alias is a name that a client chooses for its link, such as "summer". The same string may happen to be
// among the keys that the leader has reserved in advance and keeps in its buffer. The state machine counts
// reserved keys as used, so it would refuse the alias, although nobody has the key yet. The leader therefore
// first releases the key: it writes a log entry that marks the key as unused again.
//
// "summer" must never both become an alias and be issued as a key (guarantees P1 and P4 in docs/testing). These are
// the risks of a release, and the rules against them:
//
//   - A client could take the key from the buffer during the release. So the leader removes the key from the buffer
//     first, and puts it back only if the release has definitely failed. (If a client already took the key, there
//     is no release, and the state machine refuses the alias.)
//   - A client may create a link under a key that kgs issued to it earlier (TakenKey), and could falsely claim
//     "summer" as such a key. Until the release is applied, the key looks issued, so the state machine would create
//     the link. The release would then free a key that is in use. So the leader, which knows that it gave the key
//     to nobody, refuses the claim.
//   - The release could be outdated by the time it is applied. So it carries the id of the reservation that it
//     undoes. The state machine frees the key only if the key still belongs to that reservation, and the
//     reservation was made in the current raft term.
//
// With unlucky timing, the alias is still refused, which is safe. That happens if the leader has already picked the
// key for another new link, or if a leader reserves the key again before the alias reaches the log.

// leaseWait limits how long an alias waits for a lease that might contain its key. A lease can take long,
// because a key space that has just grown must first search all links for aliases.
const leaseWait = time.Second

// ReleaseAliases frees the buffered keys that equal any of the given aliases (link names that clients choose). The
// leader reserves keys in advance and keeps them in buffers. A reserved key counts as used, so the state machine
// would refuse it as an alias. ReleaseAliases therefore takes each such key out of its buffer, and marks the key as
// unused again.
//
// The caller must call the returned function done after it has submitted the links to the raft log, and also after
// an error. Until then, the buffers that gave up a key are not refilled, so the caller must not wait for keys.
func (is *Issuer) ReleaseAliases(ctx context.Context, aliases []string, wait WaitMode) (done func(), err error) {
	locked := map[string]*keybuf.Buffer{}
	done = func() { unlockBuffers(locked) }

	term, err := is.cfg.Leadership.Leading()
	if err != nil {
		return done, err
	}

	// All callers take the locks in the same order.
	places := is.locateAliases(aliases)
	for _, space := range slices.Sorted(maps.Keys(places)) {
		b := is.bufferIfOpen(term, space)
		if b == nil {
			continue
		}

		isLocked, err := is.awaitLease(ctx, space, b, places[space], wait)
		if err != nil {
			return done, err
		}
		if !isLocked {
			continue
		}

		grants := b.SurrenderKeys(places[space])
		if len(grants) == 0 {
			b.Leasing.Unlock()
			continue
		}

		locked[space] = b
		if err := is.releaseSurrendered(ctx, space, b, grants); err != nil {
			return done, err
		}
	}
	return done, nil
}

// locateAliases finds the aliases that are also keys, and returns their positions by key space.
func (is *Issuer) locateAliases(aliases []string) map[string][]keybuf.Place {
	places := map[string][]keybuf.Place{}
	for _, alias := range aliases {
		for _, space := range is.cfg.Machine.KeyspacesOfAlias(alias) {
			_, tierID, pos, ok, _ := is.cfg.Machine.Locate(space, alias)
			if ok {
				places[space] = append(places[space], keybuf.Place{Space: tierID, Position: pos})
			}
		}
	}
	return places
}

// bufferIfOpen returns the buffer of a key space, or nil if it is not open in the term.
func (is *Issuer) bufferIfOpen(term uint64, space string) *keybuf.Buffer {
	is.mu.Lock()
	defer is.mu.Unlock()

	if is.open == nil || is.open.term != term {
		return nil
	}
	return is.open.buffers[space]
}

// awaitLease takes the Leasing lock of a buffer, which waits until the keys of a lease in flight are in the
// buffer. It may return without the lock if the buffer holds none of the keys at places.
func (is *Issuer) awaitLease(ctx context.Context, space string, b *keybuf.Buffer, places []keybuf.Place, wait WaitMode) (isLocked bool, err error) {
	if b.Leasing.TryLock() {
		return true, nil
	}

	// The positions of most aliases are far above all leased positions. These aliases need not wait for the
	// lease.
	if !is.anyGenerated(space, places) {
		return false, nil
	}
	if wait == NoWait {
		return false, failure.ErrWouldWait
	}

	briefly, cancel := context.WithTimeout(ctx, leaseWait)
	defer cancel()
	if b.Leasing.Lock(briefly) == nil {
		return true, nil
	}

	isHeld := func(p keybuf.Place) bool {
		held, _, _ := b.Holds(p.Space, p.Position)
		return held
	}
	if !slices.ContainsFunc(places, isHeld) {
		return false, nil
	}
	if b.Leasing.Lock(ctx) != nil {
		return false, failure.ErrBusy
	}
	return true, nil
}

// anyGenerated reports whether any of the places may have been generated, that is, lies below the high-water
// mark of its tier (key length). Only generated positions can be leased.
func (is *Issuer) anyGenerated(space string, places []keybuf.Place) bool {
	rows, err := is.cfg.Machine.Lengths(space)
	if err != nil {
		return true
	}

	// A Place identifies the first tier by 0 instead of its id.
	highWater := map[uint32]uint64{0: rows[0].HighWaterMark}
	for _, row := range rows[1:] {
		highWater[row.Id] = row.HighWaterMark
	}
	return slices.ContainsFunc(places, func(p keybuf.Place) bool { return p.Position < highWater[p.Space] })
}
