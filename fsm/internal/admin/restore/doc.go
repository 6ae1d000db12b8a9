// Package restore replaces the state with the contents of a backup. It also burns every key that may have been
// issued: it marks the key as used, so that the key is never issued again.
//
// The package owns the table staging, and the rows "staged" and "restores" of the table meta. It reads all
// other tables, and writes them only in the new state.
//
// # Through the log
//
// StageBackup commands copy the backup in parts to the table staging, where it has no effect.
// Then a single RestoreBackup command, alone in its entry, makes every replica build the new
// state from its own state and the staged rows. The store puts the new state in place
// atomically, together with the other effects of the entry.
//
// So the restore is complete once its entry is committed: every replica that applies the entry, or installs a later
// snapshot, has the restored state. A crash at any step leaves either the old or the new state. If the leader fails,
// the command is retried with the same request id.
//
// kgs does not use raft's own Restore, because that replaces the leader's state before any other node knows about it.
// If the leader failed at that point, the cluster would continue without the restore, and one node would have a state
// that was never agreed on.
//
// # Building the new state
//
// A replica builds the new state in a draft, a second database beside the current one. Package schema says for each
// table whether a restore replaces, keeps or drops it ([schema.Fate]). For each table, a rule in this package does
// that work in up to three steps:
//
//   - Fill: write the table into the draft, mostly from the backup.
//   - Follow: merge the rows that the cluster has changed since then.
//   - Finish: complete the table, while the entry with RestoreBackup is applied.
//
// From command set 5 on (a version of the log's commands), the command BeginRestore precedes the parts of the
// backup. It records a restore job, a row that later holds the outcome. Each replica can then run Fill and Follow
// in the background ([Restorer.Prepare]). So clients' writes wait only while the replica merges the last changes
// and writes the small tables.
//
// This preparation is local to a replica, and the log does not depend on it. A replica without a prepared draft,
// after a restart for example, takes all three steps when it applies RestoreBackup. So does every replica if the
// restore has no job.
//
// Prepared and unprepared replicas must get the same rows. A replica prepares its draft before the entry with
// RestoreBackup exists, so no large table may depend on that entry. For example, the rows that mark deleted links
// (tombstones) and burned keys get the time and index of BeginRestore instead.
//
// A draft is only provisional: every decision, including how many keys to burn, is made when RestoreBackup is
// applied. The replicas then compare a hash of all rows, so a replica whose preparation went wrong stops.
//
// A link gets the backup's fields, but keeps the cluster's count toward its visit limit if that is higher (see
// visits.go). So a one-time link that was used after the backup stays used up, as a redeemed voucher stays spent.
//
// # Burning keys
//
// A key space numbers its keys with positions, and generates them (makes them available for issuing) in ascending
// order. Its high-water mark is the first position that it has not generated yet. A restore sets a new high-water
// mark above both the backup's and this cluster's; package burn says how far above. If necessary, the new mark lies
// in the next tier (the keys of the next length).
//
// Below the new mark, the restore burns every position that is unused, returned by a caller, or leased (reserved by
// a leader for issuing). A burned key cannot be issued or returned. But a link can still be created with that key
// in three cases:
//
//   - The table held_keys shows that the key was leased, so a caller may hold it (see held.go). But the restore
//     leaves that table empty if the backup comes from another cluster, has key spaces that this cluster lacks, or is
//     newer than this cluster's log. The cluster then cannot tell which keys have already had a link. The table is
//     also empty before command set 12.
//   - The caller has a receipt, the signed proof that it was given the key, from before a disaster (see below).
//   - An admin restores a link with that key.
//
// The restore spares some positions below the new mark, so that their keys can still be issued (see spare.go):
//
//   - Each new leader skips some positions at random, and the log shows that nobody received their keys. A restore
//     job leaves these positions unused. It does burn them if their keys may have been issued without a record in
//     this log: by lost log entries, or by another cluster with the same key spaces.
//   - If the restore would nearly use up a small key space, it spares some of that key space's unused keys.
//
// An alias is a key that a user chose for a link. Aliases above the high-water mark stay used. If this cluster has
// a link that the backup lacks, the restore replaces the link with a tombstone, so its key or alias is burned too.
//
// These rules ensure that no key is issued twice. Every issued key was leased by a log entry before the restore,
// and so lies below this cluster's high-water mark. After the restore, a leader leases only keys above the new
// mark, or keys that were never leased. So the restore needs only the replicated state, and no record of issued
// keys outside the cluster. The argument fails if somebody rolled back the data directories of all nodes, because
// the cluster has then forgotten some leases. For that case, the restore adds a safety margin.
//
// # Backups of other clusters
//
// Each key space has a permutation, which maps its positions to keys. A backup of another cluster, or a backup with
// other key spaces, brings its own permutations. The cluster then adopts the backup's key spaces in place of its own.
// It refuses to do so if it has ever issued a key, excluded a key or created a link, because those keys would have
// other positions in the backup's key spaces.
//
// This cluster cannot know how many keys the other cluster issued after the backup. The same is true of this
// cluster's own backup if the backup is newer than the log, because the cluster has then lost log entries (see
// package lostlog). In both cases, the admin can set a floor: a position below which no key will be issued.
//
// Before command set 20, such a restore is refused unless each key space has a floor. From command set 20 on, floors
// are optional, and the restore counts as a disaster: an event after which callers may hold keys that the log does
// not show. Any other restore with a floor is a disaster too. After a disaster, the restore burns a wide margin, and
// small key spaces issue no keys until an admin resumes them (package disaster).
//
// With any backup, the admin can set a general floor, for all key spaces that have no floor of their own. If that
// floor would use up all keys of one key space, the restore is refused. kgs does not guess a lower floor for that key
// space.
//
// # Related backups
//
// Suppose that cluster B has adopted a backup of cluster A. A's other backups then use the same permutations as B,
// and are called related backups. B can restore a related backup at any time, under the same rules for floors. Such a
// restore is a merge:
//
//   - B keeps its key spaces with their settings, its voucher codes and its high-water marks. An issued voucher code
//     stays valid even if the backup excludes it.
//   - B adds the key spaces and tiers that only the backup has. But if A and B have each added a key space or a tier
//     that the other lacks, the restore is refused.
//   - Keys that only a newer backup shows as issued count as burned.
//
// A may have issued keys after the backup, so the restore burns a safety margin. The margin starts at the backup's
// high-water mark, not at B's. So if B restores several related backups, their margins overlap instead of adding up.
// However, each further restore also burns the keys that B has generated but not issued, about 1 % of a small key
// space.
package restore
