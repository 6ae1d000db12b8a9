// Package keytable moves keys between unused and used, so that no key is issued twice. Start
// reading at [Tables.Lease].
//
// The package owns the tables keyspaces, unused_keys, used_keys, skipped_keys, excluded_keys,
// foreign_keys and quarantine, and assigns the ids of leases and key spaces. In the table links
// it only looks up keys, and marks those that are bound in other domains.
//
// # States of a key
//
// The tables store runs of positions, which package [keyspace] maps to keys. A position is in
// unused_keys, in used_keys, or not generated yet:
//
//	ungenerated --Generate--> unused --Lease--> used(lease)
//
//	used(lease) --Release--> unused                                  the leader never handed it out
//	used(lease) --ReturnKeys--> used(returned) --25 hours--> unused  its holder gave it back
//	ungenerated or unused --alias--> used(alias)
//
// The keys of a key space that have the same number of characters are one of its lengths. Each
// length has its own permutation and its own positions from 0. They are generated in order, and
// the first one that has not been is the length's high-water mark.
//
// # Leases
//
// A lease moves a batch of positions to used_keys, and never expires. It searches from a cursor,
// which a new leader moves with a [jump]. It passes over the keys that an admin has excluded and
// those with a blocked word. The remaining runs are its grants, whose keys may be issued.
//
// Most leases fill the leader's buffer in memory. A release gives back what the leader has not
// handed out; it is late if it comes from a deposed leader. Keys that stay in the buffer of an
// earlier leader count as lost. A direct lease issues its keys to a single request instead: one
// for codes, or one whose retry must get the same keys.
//
// A leader may seal a lease: it promises to hand out none of the keys until it has broken the seal
// with a release. So a length that has had only sealed leases has issued no key, although the
// buffer is full, and a restore may still replace its permutation.
//
// # After a key is issued
//
// Its holder can bind it, which creates its link, or return it with a receipt ([receipts]). A
// returned key waits in quarantine until it is unused again. An alias is a name that a user chose
// for a link. If it is also a key, the entry that creates the link claims its position.
//
// If the log may have lost entries ([lostlog]), package [burn] decides which positions must never
// be issued. In used_keys they have the purpose BLOCKED, which has nothing to do with blocked
// words. The [reported] keys, which the loser of a split brain has reported, are burned too. Package
// [tally] counts the keys in all these states.
//
// # Types
//
// [Tables] applies the commands, and knows all key spaces. A tier moves the positions of
// one length between the tables. boundKeys knows which keys have had a link. [Spaces] is the
// copy of the key spaces that other goroutines read.
//
// A check such as tx.Uses(cmdset.Jumps) asks whether the cluster has been upgraded to that
// version of the command set. Until then, every node must apply an entry as older ones do.
//
// # Rules
//
//   - A lease takes the lowest unused positions at or above a cursor. The first lease of a new
//     leader moves the cursor a random distance, in case all disks were rolled back unnoticed.
//   - A deleted link leaves a tombstone. Its key or alias stays used forever: it can be neither
//     reused for a new link nor returned.
//   - An admin can restore a link under any key that an alias could have, and under any key that
//     can never be issued again: it has a tombstone, is burned, or was leased before the last
//     recovery. A lease that a restore has kept in held_keys counts as that lease, not as burned.
//   - If an alias is also a key of some key space, the entry that creates the link marks the
//     alias as used there, even if the key has not been generated yet.
//   - A redeemable key space holds vouchers (package codes). They are never buffered, and
//     aliases ignore them.
//   - A retired key space leases no keys, and gives none to new links. The keys that it has issued
//     can still be bound and returned, and its form stays reserved.
//   - No string can be a key of two key spaces, because all links are in one table. A new key
//     space that overlaps with another one is refused. A standalone key space is exempt: its
//     keys get no links, and aliases ignore it.
//   - A lease passes over excluded keys and those with a blocked word: it moves them to
//     used_keys, but does not grant them. An excluded key that was never issued can still
//     become an alias.
//   - A new key space claims the existing aliases that are among its keys. If there are many
//     links, Generate continues the search, and generates nothing until it is complete. Until
//     then, a case-insensitive key space also accepts no new alias, because an older one could
//     differ only in case. A restore repeats the search, unless both the cluster and the backup
//     had completed it.
//   - A key space grows by one character when all its keys have been generated. Because it
//     never grows earlier, floors and margins can count positions through all its lengths. A
//     lease contains keys of one length. The default key space grows unless told otherwise;
//     others only grow if told to, because a ten-character voucher should stay that long.
//   - Returned keys stay in quarantine for 25 hours by the replicated clock. Later commands for
//     keys of the same key space move them to unused_keys. Lease and Generate do so even if
//     they are refused. Apart from this and similar background work, a refused command changes
//     nothing.
//   - A command does a limited amount of work: a Generate or Lease that would touch too many
//     rows or positions moves fewer keys than requested.
//   - The permutation key of a new key space is derived from that of the first key space and
//     from the form of its keys, and from its name if it is standalone. So if its creation is
//     lost and repeated, the same keys are at the same positions. After a recovery, a new key
//     space does not issue its first keys.
//   - A malformed command is refused, not treated as fatal, because it would stop every node
//     for good. Key tables that contradict each other stop the machine (schema.ErrDamaged),
//     because continuing could issue a key twice.
//   - The count of lost keys is an upper bound. When a new leader first leases keys, all keys
//     that the old one has neither released nor reported as handed out count as lost. A deposed
//     leader can correct the count later.
package keytable
