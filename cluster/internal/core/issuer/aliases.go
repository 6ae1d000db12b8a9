package issuer

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
)

// An alias may be a key that waits in a buffer. The log counts that key as used and would refuse
// the alias, and the buffer would later give the key to somebody else. So the leader first returns
// the key through the log. No key is issued twice (promises P1 and P4):
//
//   - The key leaves the buffer under the mutex that every take needs. So either a caller has it,
//     and the log refuses the alias, or no caller gets it from this lease.
//   - Holds reports the key until its release is answered. So nobody can guess it and create a link
//     under it that the release would overlook.
//   - The buffer takes the key back only if the release has certainly failed.
//   - The log alone decides about the alias, and accepts it only for a position that is unused. It
//     frees a position only in the term and under the lease that the release names.
//
// So bad timing can at worst get the alias refused. That happens if its key is lent to a new link,
// if a lease that has only just begun overtakes the alias, or if the next leader leases the key.

// leaseWait limits how long an alias waits for a lease that might contain its key. A key space that
// grows has no lease for as long as it searches the links.
const leaseWait = time.Second

// ReleaseAliases returns those of the aliases to unused_keys that are keys in a buffer. If it has
// returned any, their buffer is not refilled until the caller has proposed the aliases and calls
// done. So the caller must not wait for keys in between. It must call done even after an error.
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

// locateAliases returns the places of those aliases that are keys, by key space.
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

// awaitLease takes the Leasing lock of a buffer, so that the keys of a lease in progress have
// arrived. It may return without the lock if the buffer holds none of the places.
func (is *Issuer) awaitLease(ctx context.Context, space string, b *keybuf.Buffer, places []keybuf.Place, wait WaitMode) (isLocked bool, err error) {
	if b.Leasing.TryLock() {
		return true, nil
	}

	// Most aliases are far above all leases, and must not wait for them.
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

// anyGenerated reports whether one of the places may be below the high-water mark of its length.
// Only those can be leased.
func (is *Issuer) anyGenerated(space string, places []keybuf.Place) bool {
	rows, err := is.cfg.Machine.Lengths(space)
	if err != nil {
		return true
	}

	// A place has the id 0 for the first length.
	highWater := map[uint32]uint64{0: rows[0].HighWaterMark}
	for _, row := range rows[1:] {
		highWater[row.Id] = row.HighWaterMark
	}
	return slices.ContainsFunc(places, func(p keybuf.Place) bool { return p.Position < highWater[p.Space] })
}
