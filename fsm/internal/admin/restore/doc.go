// Package restore replaces the state with the contents of a backup. It also burns every key that somebody may
// have: it marks the key as used, so that the key is never issued again.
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
// So the restore is complete once its entry is committed: every replica that applies the entry,
// or installs a later snapshot, has the restored state. A crash at any step leaves either the
// old or the new state. If the leader fails, the command is retried with the same request id.
// (raft's own Restore replaces the leader's state before any other node knows about it. If that
// leader fails, the cluster continues without the restore, and one node has a state that was
// never agreed on.)
//
// # One merge
//
// Package schema says what happens to each table ([schema.Fate]). A rule in this package implements that fate
// in up to three steps, which build a draft of the new state:
//
//   - Fill: write the table into the draft, mostly from the backup.
//   - Follow: merge the rows that the cluster has changed since then.
//   - Finish: complete the table, while the entry with RestoreBackup is applied.
//
// From command set 5 on, BeginRestore precedes the parts and records a job, which later holds the
// outcome. Each replica can then fill the draft and follow the changes in the background
// ([Restorer.Prepare]), so that writes only wait for the last changes and the small tables.
//
// This preparation is local to a replica, and the log does not depend on it. A replica without a prepared
// draft, after a restart for example, takes all three steps when it applies RestoreBackup. So does every
// replica if the restore has no job. With or without preparation, the replicas get the same rows, because no
// large table depends on the entry with RestoreBackup: tombstones and burned positions get the time and index
// of BeginRestore. The hash chain covers all rows, so a replica whose preparation went wrong stops.
// RestoreBackup still makes every decision, including the new high-water marks.
//
// # Burning keys
//
// A key space numbers its keys with positions, and its high-water mark is the first position that it has not
// generated yet. A restore sets a new high-water mark above both the backup's and this cluster's; package
// burn says how far above. If necessary, the new mark lies in the next tier (the keys of the next length).
//
// Below the new mark, the restore burns all leased, returned and unused positions. Their keys cannot be
// issued or returned. A burned key can still get a link in three cases: the table held_keys shows that the
// key was leased (see held.go), the caller has a receipt for the key from before a disaster (see below), or
// an admin puts a link back.
//
// One kind of position is not burned. A new leader jumps over some positions, and a restore job leaves these
// unused, unless another history of the cluster may have issued them (see spare.go).
//
// Aliases above the high-water mark stay used. A link that only this cluster has leaves a tombstone, so its
// key or alias is burned too.
//
// No key is issued twice, for this reason. Every issued key was leased by a log entry, and this cluster's
// high-water mark covers all entries before the restore. A key that is leased after the restore lies above
// the new high-water mark, or was never leased before. So the state at the restore's entry is sufficient, and
// no high-water mark has to be stored elsewhere. The restore also adds a safety margin, for the case that
// this argument misses: somebody rolled back the data directories of all nodes.
//
// A backup of another cluster, or a backup with other key spaces, brings its own permutations (the mappings
// from positions to keys). The cluster adopts those key spaces, but refuses the restore in these cases:
//
//   - This cluster has ever issued a key, excluded a key or created a link. Its keys would have other
//     positions in the backup's key spaces.
//   - The admin has not set a floor (a position below which no key is issued) for each key space. This
//     cluster cannot know how many keys the other cluster issued after the backup.
//   - The admin has set a floor without a name, which applies to all key spaces that have no floor of their
//     own, and that floor would exhaust one of them. Lowering the floor for that key space would be a guess.
//
// The rules for floors also apply to a backup of this cluster that is ahead of the cluster's log, see package
// lostlog.
//
// From command set 20 on, these restores need no floor. They count as a disaster instead, which means that
// keys may have been issued that the log does not show. So does any restore that has a floor. After a
// disaster, the restore burns a wide margin, and small key spaces issue no keys until an admin confirms them
// (package disaster).
//
// Suppose that cluster B has adopted a backup of cluster A. B then has the permutations of A's other backups
// too, which are called related backups. B can merge a related backup at any time, with floors as above. B
// keeps its key spaces, voucher codes and high-water marks, and adds the key spaces and tiers that only the
// backup has. The safety margin then counts from the backup's high-water mark, not from B's. The restore is
// refused if A and B have each added a key space or a tier that the other lacks.
//
// So the margins of several related backups do not add up: only the highest one counts. Each further restore
// also burns the keys that B has generated but not issued, about 1 % of a small key space. Keys that only a
// newer backup has issued count as burned. A key space that B already has keeps its settings, and an issued
// voucher code stays valid even if another backup excludes it.
package restore
