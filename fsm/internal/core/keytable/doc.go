// Package keytable moves keys between unused and used, so that no key is issued twice. Start
// reading at [Tables.Lease].
//
// The package owns the tables keyspaces, unused_keys, used_keys, skipped_keys, excluded_keys
// and quarantine, and assigns the ids of leases and key spaces. In the table links it only
// looks up keys, and marks those that are bound in other domains.
//
// # States of a key
//
// A key is identified by its position in the key space's permutation (package keyspace). The
// tables store runs of positions. A position is in unused_keys, in used_keys, or not generated
// yet:
//
//	ungenerated --Generate--> unused --Lease--> used(lease)
//
//	used(lease) --Release--> unused                                  the leader never handed it out
//	used(lease) --ReturnKeys--> used(returned) --25 hours--> unused  its holder gave it back
//	ungenerated or unused --alias--> used(alias)
//
// # Terms
//
//   - A position is the number of a key. A run is a range of consecutive positions.
//   - A length is the part of a key space whose keys have the same number of characters. Each
//     has its own permutation, and its own positions from 0.
//   - To generate a position is to put it into unused_keys for the first time. The high-water
//     mark of a length is its first position that has not been generated.
//   - A lease moves a batch of positions to used_keys, and never expires. It fills the leader's
//     buffer. A direct lease issues its keys to a single request instead: one for codes, or one
//     whose retry must get the same keys.
//   - A grant is a run of a lease whose keys may be issued. A lease passes over the others: the
//     keys that an admin has excluded, and those that contain a blocked word.
//   - The cursor is the position from which leases search for unused keys. A jump moves it by a
//     random distance (package jump). The positions that it leaves behind are skipped.
//   - LeasedTo, in the row of a length, is the first position that no lease or jump has ever
//     passed. Unlike the cursor, it does not move back when a jump or a lease wraps around.
//   - The front is the unused run from which the direct leases of one log entry take their keys.
//     It is kept in memory, and closing it brings unused_keys up to date.
//   - A sealed lease is one whose keys the leader promises not to hand out until it has broken
//     the seal with a Release. So a length that has had only sealed leases has issued no key,
//     although the buffer is full, and a restore may still replace its permutation.
//   - A receipt is a signed list of the grants that a caller has received (package receipts).
//   - The quarantine is the time for which a returned key waits until it is unused again.
//   - To bind a key is to create its link. If the link is outside the default domain, a bound
//     mark, which is an extra row in the table links, says so and names the domain.
//   - An alias is a name that a user chose for a link. If it is also a key, to claim it is to
//     mark its position as used.
//   - To burn a position is to block it forever, because its key may have been issued without
//     this log knowing. A floor is a position below which an admin has all keys burned. A
//     restore or recovery burns up to the floor, or up to the high-water mark plus a margin if
//     that is higher (package burn). Burned positions have the purpose BLOCKED in used_keys,
//     which has nothing to do with blocked words.
//   - The tally is the statistics of a key space (package tally). It counts an excluded position
//     as ahead while it is not in used_keys, because leases have yet to pass over it.
//   - The buffer is the leased keys that the leader keeps in memory to hand out. To release keys
//     is to give them back from there; a late release comes from a deposed leader. Keys that stay
//     in the buffer of an earlier leader count as lost.
//   - To exclude a key is to forbid that it is ever issued, for example because another system has
//     issued it.
//   - A recovery continues a cluster from one surviving node, whose log may lack the last entries
//     (package lostlog). A lost twin is an identical key space that such entries may have created.
//   - A watched run is a leased run with a bitmap in memory of the keys that have had a link.
//   - A proof is a verified receipt, from which short receipts for some of its keys are made.
//   - Folding converts a key of a case-insensitive key space to its canonical spelling.
//   - An entry is one record of the replicated log, with one or more commands. A refusal is the
//     result of a command that is rejected. A budget limits the work of an entry or a command,
//     because other writes wait for it.
//
// # Types
//
// [Tables] applies the commands, and knows all key spaces. A lengthState moves the positions of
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
