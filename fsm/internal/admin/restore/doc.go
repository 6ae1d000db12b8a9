// Package restore replaces the state with that of a backup, and burns every key that somebody
// may have. It keeps the table staging and the rows "staged" and "restores" of the table meta.
// It reads all other tables, and writes them only in the new state.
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
// Package schema says what happens to each table ([schema.Fate]), and a rule here implements
// that in up to three steps. It fills the table of a draft, mostly from the backup. It follows
// the current rows that change afterwards. And it finishes the table in the entry of
// RestoreBackup.
//
// From command set 5 on, BeginRestore precedes the parts and records a job, which later holds the
// outcome. Each replica can then fill the draft and follow the changes in the background
// ([Restorer.Prepare]), so that writes only wait for the last changes and the small tables.
//
// The preparation is local, and the log does not depend on it. A replica that has none, after a
// restart for example, takes all three steps when it applies RestoreBackup. So does a restore
// without a job. The rows are the same, because no large table depends on that entry:
// tombstones and burned positions get the time and index of BeginRestore. The hash chain
// covers all rows, so a replica whose preparation went wrong stops. The entry still makes every
// decision, including the new high-water marks.
//
// # Burning keys
//
// No key below the new high-water mark is unused. It lies above the high-water marks of the backup and of
// this cluster, if necessary in the next tier (the keys of the next length); package burn says how far. All
// leased, returned and unused positions are burned: their keys cannot be issued or returned, and get a link
// only if held_keys keeps their lease, or if an admin puts one back. Aliases above the high-water mark stay
// used. A link that only this cluster has leaves a tombstone, so its key or alias is burned too. As the only
// exception, a job spares the positions that jumps have skipped, unless another history may have issued them.
//
// No key is issued twice: every issued key was leased by a log entry. This cluster's high-water mark covers
// all entries before the restore, and all keys leased after it lie above the new high-water mark or were
// never leased before. So the state at the restore's entry is sufficient, and no high-water mark has to be
// stored elsewhere. The margin on top covers what this argument does not: a cluster whose data directories
// were all rolled back from outside.
//
// A backup of another cluster, or one with other key spaces, brings its own permutations. This
// cluster's keys have other positions there, so the backup is refused if this cluster has ever
// issued a key or created a link. It is also refused unless the operator sets a floor for each
// key space, because this cluster cannot know how many keys the other one issued after the
// backup. A floor without a name applies to all key spaces that have none of their own. The
// restore is refused if that floor would exhaust one of them, because lowering it for that one
// would be a guess. The same rules apply to a backup of this cluster that is ahead of its log,
// see package lostlog.
//
// A cluster that has adopted one backup has the permutations of all others of that cluster. So it can merge
// such a related backup at any time, with floors as before. It keeps its key spaces, voucher codes and
// high-water marks, and adds the key spaces and tiers that only the backup has. The margin then lies above
// the backup's high-water mark alone. The restore is refused if each side has added a key space or a tier
// that the other lacks.
package restore
