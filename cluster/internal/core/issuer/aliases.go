package issuer

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
)

// An alias is a name that a client chooses for its link. It may happen to be a key that waits in the leader's
// buffer. The state machine counts buffered keys as used, so it would refuse the alias, although nobody has
// the key yet. The leader therefore releases the key first: it moves the key back to unused_keys with a log
// entry.
//
// Four rules ensure that the key is not issued twice (promises P1 and P4 in docs/testing):
//
//   - The key leaves the buffer under the mutex that every key request needs. If a request got the key
//     first, the state machine refuses the alias. Otherwise no request gets the key from this lease.
//   - Until the release is answered, Holds reports the key as buffered, so a client that guesses the key
//     cannot create a link under it. That matters because the release does not check for links.
//   - The buffer takes the key back only if the release definitely failed.
//   - The state machine has the last word. It accepts the alias only if the key is unused, and it frees the
//     key only if the release matches the key's lease and term.
//
// At worst, bad timing gets the alias refused. That happens if the key is lent to another new link, if a
// new lease reaches the log ahead of the alias, or if the next leader leases the key.

// leaseWait limits how long an alias waits for a lease that might contain its key. A lease can take long,
// because a key space that has just grown must first search all links for aliases.
const leaseWait = time.Second

// ReleaseAliases looks for aliases that are also keys in a buffer, and moves these keys back to
// unused_keys, so that the state machine can accept the aliases.
//
// The caller proposes the aliases next, and then calls done, even after an error. A buffer that gave up a
// key is not refilled until done is called. So the caller must not wait for keys in between.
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
