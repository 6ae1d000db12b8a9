// Package keytable moves keys between unused and used, so that no key is issued twice. It keeps the tables keyspaces,
// unused_keys, used_keys, skipped_keys and quarantine, and the next ids of leases and key spaces in the cluster's
// state. In the table links it only looks up keys, and marks those that are bound in other domains.
//
// A key is identified by its position in the key space's permutation (package keyspace). The tables store
// runs of positions. A position is in unused_keys, in used_keys, or not generated yet:
//
//	ungenerated --Generate--> unused --Lease--> used(lease) --ReturnKeys--> used(returned)
//	     |                      ^  |               |                             |
//	     |                      |  |               +--Release (never handed out)-+--quarantine over--> unused
//	     +--alias--> used(alias)   +--alias--> used(alias)
//
// The rules are:
//
//   - A lease takes the lowest unused positions from a cursor on. The first lease of a new leader moves the
//     cursor a random distance, in case this log was set back unnoticed.
//   - A deleted link leaves a tombstone. Its key or alias stays used forever: it can be neither reused for a
//     new link nor returned.
//   - If an alias is also a key of some key space, the entry that creates the link marks the alias as used
//     there, even if the key has not been generated yet.
//   - A redeemable key space has only the direct leases of package codes, and aliases ignore it.
//   - No string can be a key of two key spaces, because all links are in one table. A new key space that
//     overlaps with another one is refused.
//   - Existing aliases that are keys of a new key space are claimed when it is created. If there are many
//     links to search, its first Generates claim the rest, and no key is generated before all are claimed.
//     If the key space is case-insensitive, no new alias that belongs to it is accepted before then either,
//     because an older one could differ only in case. A restore repeats the search, unless both the cluster
//     and the backup had completed it.
//   - A key space grows by one character when all its keys have been generated. Because it never
//     grows earlier, floors and margins can count positions through all its lengths. A lease contains keys
//     of one length. The default key space grows unless told otherwise; others only grow if told to, because
//     a ten-character voucher should stay that long.
//   - Returned keys stay in used_keys for 25 hours by the machine's clock. Later commands for keys of the
//     same key space move them to unused_keys. Lease and Generate do so even if they are refused. Apart from
//     this and similar background work, a refused command changes nothing.
//   - A command does a limited amount of work: a Generate or Lease that would touch too many rows or
//     positions moves fewer keys than requested.
//   - The permutation key of a new key space is derived from that of the first key space and from the form
//     of its keys. So if its creation is lost and repeated, the same keys are at the same positions. After a
//     recovery, a new key space does not issue its first keys.
//   - A malformed command is refused, not treated as fatal, because it would stop every node for good. Key
//     tables that contradict each other stop the machine (schema.ErrDamaged), because continuing could issue a key
//     twice.
//   - The number of keys lost in a crashed leader's buffer is an upper bound: the keys leased for the
//     buffer, minus those that the leader reported as handed out or released before a leader of the next
//     term leases keys. A deposed leader that is still running can do both later.
package keytable
