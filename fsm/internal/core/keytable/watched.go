package keytable

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A run is a range of positions. A grant is a range of leased positions. A tier is the keys of one length in
// a key space.

const (
	// maxWatched limits the number of watched runs.
	maxWatched = 32
	// maxWatchedRun limits the positions of a watched run. With one bit each, they take 512 KiB.
	maxWatchedRun = 1 << 22
)

// boundKeys answers whether a key is bound, that is, has or once had a link. For recently leased keys, it
// usually answers from bitmaps in memory. For all other keys, it reads the table links.
//
// The answer covers all domains, because a key that kgs issues may get only one link, in one domain. (A name
// that a user chose is different: each domain may have a link with that name.)
type boundKeys struct {
	tx            *txn.Txn
	watched       []watchedRun // the oldest first
	hasDomainRows bool         // whether the table links has any domain row
}

// load drops the bitmaps, because they describe the previous state. It also checks whether db has any domain
// row (see putDomainRow). If not, hadLink saves a lookup for every key.
func (b *boundKeys) load(db *store.DB) error {
	b.watched = nil
	b.hasDomainRows = false
	return db.Scan(store.Links, []byte(schema.DomainRowPrefix), nil, func(_, _ []byte) bool {
		b.hasDomainRows = true
		return false
	})
}

// isBound reports whether the key at a leased position has, or had, a link.
//
// Such a key can neither get another link nor be returned.
func (b *boundKeys) isBound(tier *tier, pos uint64, key string) bool {
	// A link with the same key has nothing to do with a standalone key space.
	if tier.row.Standalone {
		return false
	}

	if watched := b.watching(tier, pos); watched != nil {
		return watched.has(pos)
	}
	return b.hadLink([]byte(key))
}

// hasBoundKey reports whether any key of a grant has or had a link. releaseLate must not free such a grant,
// because a key with a link would then be issued again.
func (b *boundKeys) hasBoundKey(tier *tier, grant *pb.Grant) bool {
	if tier.row.Standalone {
		return false
	}

	var keys []byte
	keySize := tier.perm.Space().KeyLength()
	for i := range grant.Count {
		pos := grant.From + i
		if watched := b.watching(tier, pos); watched != nil {
			if watched.has(pos) {
				return true
			}
			continue
		}

		// The keys are computed all at once, and only if one must be looked up.
		if keys == nil {
			keys = tier.perm.AppendKeys(nil, grant.From, grant.Count)
		}
		if b.hadLink(keys[int(i)*keySize:][:keySize]) {
			return true
		}
	}
	return false
}

// hadLink looks up whether a key has or had a link in any domain. A link outside the default domain leaves a
// domain row (see putDomainRow).
func (b *boundKeys) hadLink(key []byte) bool {
	if b.tx.Batch.Has(store.Links, key) {
		return true
	}
	return b.hasDomainRows && b.tx.Batch.Has(store.Links, append([]byte(schema.DomainRowPrefix), key...))
}

// putDomainRow records that key has a link in domain, which is not the default domain. This marker, the key's
// "domain row", lets a lookup find the link without trying every domain. It is stored in the table links, in
// the form of a deleted link whose title is the domain.
func (b *boundKeys) putDomainRow(domain, key string) {
	domainRow := &pb.Link{DeletedAt: 1}
	// In older command sets the row names no domain, so HasLink must search all domains.
	if b.tx.Uses(cmdset.NamedDomainRows) {
		domainRow.Title = domain
	}

	b.tx.Put(store.Links, []byte(schema.DomainRowPrefix+key), domainRow)
	b.hasDomainRows = true
}

// watchLease starts in-memory bitmaps that track which keys of a newly reserved range (a lease) get a link.
// A bitmap starts empty, so it may cover only keys that cannot have a link yet: those that are leased for
// the first time.
//
// Call watchLease before updating tier.row.LeasedTo, which says how far the earlier leases reached.
// Afterwards, the new keys would look as if they had been leased before.
func (b *boundKeys) watchLease(tier *tier, op *pb.Lease, leased leasedRuns) {
	// Two kinds of positions were never leased before: those that a jump of the cursor skipped, and those
	// from LeasedTo on.
	for _, run := range leased.skipped {
		b.watch(watchedRun{tier: tier, direct: op.Direct, run: run})
	}
	for _, run := range leased.all {
		run.From = max(run.From, tier.row.LeasedTo)
		b.watch(watchedRun{tier: tier, direct: op.Direct, run: run})
	}
}

// watch starts an in-memory bitmap that records which keys of a leased range get a link. The bitmap saves a
// lookup in the store for each new link.
//
// The number of bitmaps is limited, so watch may drop an older one. Nodes may end up with different bitmaps,
// which affects only their speed.
func (b *boundKeys) watch(added watchedRun) {
	size := added.run.Len()
	if size == 0 || size > maxWatchedRun || added.tier.row.Standalone {
		return
	}

	// Make room for the new bitmap. The bitmaps are divided into groups, and each group may fill at most half of
	// the slots, so that a burst of similar leases cannot evict all other bitmaps. All direct leases (those for a
	// single request) form one group. The leases that refill the leader's buffer form one group for each tier.
	var sameKind, oldestOfKind int
	for i, other := range slices.Backward(b.watched) {
		if other.direct == added.direct && (added.direct || other.tier == added.tier) {
			sameKind++
			oldestOfKind = i
		}
	}

	if sameKind == maxWatched/2 {
		b.watched = slices.Delete(b.watched, oldestOfKind, oldestOfKind+1)
	} else if len(b.watched) == maxWatched {
		b.watched = slices.Delete(b.watched, 0, 1)
	}
	b.watched = append(b.watched, added)
}

// watching returns the newest watched run that contains a position, or nil.
func (b *boundKeys) watching(tier *tier, pos uint64) *watchedRun {
	for i := len(b.watched) - 1; i >= 0; i-- {
		if b.watched[i].contains(tier, pos) {
			return &b.watched[i]
		}
	}
	return nil
}

// markPosition records in the in-memory bitmaps that the key at pos now has a link. Call it whenever an
// issued key gets a link. isBound trusts the bitmaps, so after a missed call the key could get a second link,
// or be given back and issued again.
func (b *boundKeys) markPosition(tier *tier, pos uint64) {
	for i := range b.watched {
		if b.watched[i].contains(tier, pos) {
			b.watched[i].add(pos)
		}
	}
}

// watchedRun is a range of consecutively numbered keys, with a bitmap that says which of them have or had a
// link.
//
// If the bit of an issued key is 0, that key never had a link. This holds because the bitmap is created when the
// leader first reserves the range, before anybody has received the keys, and every later link sets its key's bit.
// The bitmap stays correct if the keys are given back and reserved again.
type watchedRun struct {
	tier   *tier
	direct bool // whether the lease was direct
	run    keyspace.Run
	bound  []uint64 // one bit for each position; nil if none has a link
}

func (w *watchedRun) contains(tier *tier, pos uint64) bool {
	return w.tier == tier && w.run.Contains(pos)
}

// add records that the key at a position of the run has a link.
func (w *watchedRun) add(pos uint64) {
	if w.bound == nil {
		w.bound = make([]uint64, (w.run.Len()+63)/64)
	}

	bit := pos - w.run.From
	w.bound[bit/64] |= 1 << (bit % 64)
}

// has reports whether the key at a position in the run has, or had, a link.
func (w *watchedRun) has(pos uint64) bool {
	bit := pos - w.run.From
	return w.bound != nil && w.bound[bit/64]&(1<<(bit%64)) != 0
}
