// Package keytable moves keys between the tables unused_keys and used_keys, so that no key is issued twice.
// Start reading at [Tables.Lease].
//
// # One lease
//
// The tables do not store keys. Each key has a number, its position, from which package [keyspace] computes
// the key. A row of a table holds a run, which is a range of positions. Suppose that the leader n1 needs
// 1,000 keys of a new key space:
//
//  1. The command Generate adds positions to unused_keys, for example 0 to 9,999.
//  2. The command Lease moves positions 0 to 999 from unused_keys to used_keys, on every node. This
//     reservation is a lease. No later lease finds these positions unused, which is why no key is issued
//     twice.
//  3. n1 computes the 1,000 keys, and keeps them in memory, in its buffer. It hands out 300 of them without
//     another lease.
//  4. If n1 stops cleanly, its command Release moves the other 700 positions back to unused_keys. If n1
//     crashes, the 700 keys are lost: they stay used, and nobody gets them. A lease never expires.
//
// So a position is ungenerated, unused or used. Positions are generated in ascending order, and the first
// position that is not generated yet is the high-water mark.
//
// # More about leases
//
// The result of a lease is a list of grants: the runs whose keys may be issued. A key that an admin has
// excluded, or that contains a blocked word, also moves to used_keys, but is not granted. We say that the
// lease passes over the key.
//
// A direct lease bypasses the buffer, and gives its keys to a single request. Requests for voucher codes use
// direct leases, and so do requests whose retry must get the same keys.
//
// If n1 loses the leadership but keeps running, it can send its release through the new leader. That is
// called a late release.
//
// A lease takes the lowest unused positions at or above a position called the cursor. A new leader moves the
// cursor by a random distance. If all nodes were rolled back unnoticed, this jump makes it unlikely that keys
// repeat (package [jump]).
//
// # After a key is issued
//
// The holder of a key can bind the key, that is, create a link under it. Or the holder can return the key
// with its receipt, the signed proof that it was given the key (package [receipts]). After the command
// ReturnKeys, the key waits in quarantine before it becomes unused again.
//
// An alias is a name that a user chose for a link. If the alias happens to be a key of a key space, the entry
// that creates the link claims the key: it moves the position to used_keys, even if the position is not
// generated yet.
//
// # Tiers
//
// A key space has one tier for each key length. For example, the default key space starts with a tier of
// 6-character keys, and adds a tier of 7-character keys when it runs out. Each tier has its own permutation,
// cursor and high-water mark, and numbers its positions from 0.
//
// # Burns
//
// If the log has lost entries (package [lostlog]), those entries may have issued keys that look free here.
// Such keys are burned: they move to used_keys for good. Package [burn] decides how many. If two groups of
// nodes have both acted as the cluster, the group that stops reports the keys that it may have issued, and
// those are burned too (package [reported]). Package [tally] counts the keys in all these states.
//
// Restores and recoveries both burn keys. A restore loads a backup. A recovery restarts the cluster from one
// node's log, for example after a majority of the nodes is lost.
//
// # Seals
//
// Restoring another cluster's backup changes which key each position stands for. That is safe only if no key was
// issued yet, so the state machine has to know whether a lease has led to an issued key.
//
// Leaders up to 0.13.0 leased keys for their buffer before anybody asked for keys. They marked such a lease as
// sealed, which is a promise to hand out none of its keys before another log entry has broken the seal (Release
// with Unseal). So a tier with only sealed leases has issued no key.
//
// Today's leaders seal nothing, because they lease nothing before a new cluster's first request. The state
// machine still applies the seals in older logs.
//
// # Types and tables
//
// The package also owns the tables keyspaces, skipped_keys, excluded_keys, foreign_keys and quarantine, and
// assigns the ids of leases and key spaces. It reads the table links to find out whether a key has a short
// link. It writes to links only to note that a key has a link in a domain other than the default one (see
// putDomainRow).
//
// [Tables] applies the commands, and knows all key spaces. The type tier moves the positions of one tier
// between the tables. boundKeys knows which keys have had a link. [Spaces] is the copy of the key spaces that
// other goroutines read.
//
// A check such as tx.Uses(cmdset.Jumps) asks whether the cluster has been upgraded to the command set that
// introduced jumps. Until then, every node must apply an entry exactly as older releases do.
//
// # Rules for links
//
//   - A deleted link leaves a tombstone. Its key or alias stays used forever: nobody can return the key, or
//     use it for a new link.
//   - Only an admin can restore a link, that is, create it again under its old key. The key must either be
//     available as an alias, or be a key that kgs can never issue again (see reclaim).
//   - An excluded key that was never issued can still become an alias.
//   - All links are in one table, so no string may be a key of two key spaces. Create refuses a key space
//     that overlaps with another one. A standalone key space is exempt: its keys get no links, and aliases
//     ignore it.
//   - Existing aliases may be keys of a new key space, so the key space first searches the links and claims
//     those aliases. If there are many links, later Generate commands continue the search, and generate
//     nothing until it is complete. A restore repeats the search, unless both the cluster and the backup had
//     completed it.
//   - During that search, a case-insensitive key space accepts no new alias, because an unclaimed alias could
//     differ from the new one only in case.
//
// # Rules for key spaces
//
//   - A redeemable key space holds voucher codes (package codes). Its keys are never buffered, and aliases
//     ignore it.
//   - A retired key space leases no keys, and gives none to new links. Keys that were issued earlier can
//     still be bound and returned. New key spaces still must not overlap with it.
//   - After the cluster has lost writes, a small key space is suspended. It issues no keys until an admin has
//     excluded the keys in use (package [disaster]).
//   - A key space adds a tier only when all keys of its last tier have been generated. So a restore or a
//     recovery can number the positions of all tiers as one sequence. A lease contains keys of one tier.
//   - The default key space grows unless an admin turns growth off. Other key spaces grow only on request,
//     because a ten-character voucher code should keep its length.
//   - A key space may issue keys, vanish with lost log entries, and then be created again by an admin. It
//     must not repeat those keys. So the order of its keys is not random, but the same both times (see
//     derivePermutationKey), and a key space that is created after a recovery burns its first positions.
//
// # Rules for commands
//
//   - Returned keys stay in quarantine for 25 hours by the replicated clock. Later commands for the same key
//     space move them to unused_keys.
//   - A refused command changes nothing, except for background work. For example, a refused Lease or Generate
//     still frees keys from quarantine.
//   - A command does a limited amount of work. A Generate or Lease that would touch too many rows or
//     positions moves fewer keys than requested.
//   - A malformed command is refused, because a fatal error would stop every node for good. But if the key
//     tables contradict each other, the state machine stops with schema.ErrDamaged, because continuing could
//     issue a key twice.
//   - The count of lost keys is an upper bound. When a new leader first leases keys, every key that the
//     previous leader neither released nor reported as handed out counts as lost. A late release can correct
//     the count.
package keytable
