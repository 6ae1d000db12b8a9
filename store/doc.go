// Package store keeps the replicated state of one node on disk: a few tables in one Pebble
// database.
//
// Programs should not import this package: its names may change in any release.
//
// One goroutine, that of the state machine, writes to it in batches of log entries. Any
// goroutine can read. The package knows nothing about raft, HTTP or the meaning of its rows.
//
// # Reading and writing
//
//   - A [Batch] collects the writes of log entries. A read from a Batch sees the committed state plus these writes.
//   - A [DB] reads the latest commit.
//   - A [View] is a snapshot of the rows that any goroutine can read. It can be written out as a stream, from which
//     [DB.Restore] rebuilds the state.
//   - A [Reader] is a faster snapshot, for use by one goroutine.
//   - A [Checkpoint] is a snapshot of the database's files. Its stream is faster to restore than a View's.
//   - A [Draft] is a new state that is built beside the current state. Meanwhile, a [Tracker] records which rows of
//     the current state change.
//   - [Batch.Switch] and [Batch.Replace] replace all rows, as the effect of one log entry. Switch takes the new rows
//     from a Draft, and Replace takes them from a callback.
//
// # On disk
//
//	Dir/LOCK             held while open
//	Dir/CURRENT-STATE    the name of the current state directory
//	Dir/state-000007/    that directory, a Pebble database
//
// In the database, the first byte of every key is the number of its table. One special row, the applied row, has the
// index and term of the last applied log entry. It also has the chain, a running hash of all writes so far:
//
//	0x00                 the applied row: layout version, index, term, chain (25 bytes)
//	0x01 key             a row of keyspaces
//	0x02 key             a row of unused_keys
//	...                  one number per table, see Table; never reuse or renumber them
//
// # Guarantees
//
//   - A batch is atomic: its rows and the applied row become visible together, and a crash
//     keeps all of them or none. So a state contains exactly the entries up to its
//     Applied().Index.
//   - Commit does not wait for the disk. Pebble's WAL is off, because the raft log serves as
//     the WAL. Flush and Close make all earlier commits durable. A Restore is durable when it
//     returns nil.
//   - Applied().Chain is equal on two replicas that applied the same entries with the same
//     operations, no matter how they grouped them into batches. View.Digest is equal if and
//     only if the rows are.
//   - Reads never wait for writes. A View or a running Scan sees one point in time, even across
//     a Restore.
//   - Open loads no rows into memory.
//   - Overwritten and deleted rows can stay in the files without a time limit, until [DB.Erase] removes them.
//
// # Crashes and disk errors
//
// This section covers two kinds of failure. In a crash, the process is killed, or a power loss drops unsynced data
// and directory entries at random. In a disk error, the process keeps running. Each case has a test in crash_test.go,
// failure_test.go, restore_test.go, draft_test.go, checkpoint_test.go, damage_test.go or open_test.go.
//
// After a crash, the next Open normally finds the state as of some earlier Commit, and raft replays the later
// entries. Each batch is either complete or absent, and the state includes everything that was committed before the
// last successful Flush was called. This holds whether the crash came between Commits, or during a Commit, a Flush, a
// compaction or a Checkpoint. Open removes half-written files, and any Draft or Checkpoint.
//
// A crash during Open itself changes nothing. If that was the very first Open, the next one starts over with an empty
// state.
//
// Restore, Rewrite, Batch.Replace and Batch.Switch build a new state directory, and then switch to it by renaming a
// file to CURRENT-STATE. After a crash, Open finds one complete state, and removes the other directory:
//
//	time of the crash                                  state that Open finds
//	before the rename                                  the old state, without the writes of the batch
//	after the rename, before its directory is synced   the old state or the new state
//	after the call has returned nil                    the new state, even if the old one is only half removed
//
// Disk errors have these effects:
//
//   - If a Restore cannot read its stream or write the new directory, it returns an error. The old state stays in
//     use, and the new directory is removed.
//   - If the directory sync after the rename fails, the error is ErrFailed, because nobody knows which state a power
//     loss would leave.
//   - If a background write finds the disk full, it is retried as long as Options.AwaitRoom returns true. Meanwhile,
//     Commit blocks once Pebble's write buffers (memtables) are full.
//   - If a flush or a compaction cannot sync, or cannot write and is not retried, the store fails with ErrFailed.
//     It calls Options.OnFatal, and every later Commit and Flush fails. Reads still work. The store writes nothing
//     more, even if the disk has space again, so the next Open finds the state as of an earlier Commit.
//   - If a read finds a wrong checksum, the reader gets ErrCorrupt, and the store fails in the same way. [DB.Damage]
//     reports the error, also after the next Open. If the rows themselves are intact, open the store with
//     Options.RowsOnly, and call Rewrite to repair it.
//   - If a read or a write of a Checkpoint fails, the caller gets an error, and the store keeps working. DB.Damage
//     reports the error too, unless the cause is a full disk.
//   - If Open finds a wrong checksum or a missing file, it returns ErrCorrupt, with the advice to rejoin or recover
//     the node.
//   - If the wrong checksum is in Pebble's manifest (its list of files), Open may instead find the state of an earlier
//     Flush. So the caller must compare the state with its log; see Options.CheckPosition.
//
// # Design decisions and measurements
//
// Measured on 2 shared cores with 8-byte random keys and 100-byte values; see bench_test.go.
//
// Pebble's Get does not use the bloom filters of the last level (L6). So the store looks rows up with iterators, which
// do use these filters. Among a million rows, looking up an absent key takes 1.4 us this way, and 8 us with Pebble's
// Get.
//
// A batch reuses its iterators. Checking that a key is absent and then putting it takes 2.6 us this way, compared
// with 7.8 us for Get and Set on Pebble's indexed batch.
//
// A batch must be able to read its own writes, so it keeps them in Pebble's indexed batch, which costs 0.11 us per
// Put. The alternative, a plain batch with a map beside it, is no faster.
//
// Most lookups of idempotency records and of new link names skip the memtables; see unflushed.go.
//
// Pebble steps over deleted rows one by one until it compacts them, and a large store can keep millions of
// them. When a Batch or a Reader meets many deleted rows, in any table, the store remembers their key range,
// and later Batches and Readers seek past it. So callers can use a table as a queue, and need no cursor. A
// DB, a View and a Cursor lack this shortcut.
//
// Restore writes the rows into sorted files, and adds these files directly to Pebble. That needs no memtables or
// compactions, so a million rows take 0.35 s.
//
// A statically linked process that has loaded a million rows, and reads them at random, uses 220 MB of memory with
// the default options. It uses 390 MB with 32 MiB memtables and a larger cache.
//
// According to its source, Pebble 2.1.7 handles disk errors in ways that a node cannot accept:
//
//   - Pebble retries a failed flush immediately and forever. Meanwhile Flush blocks, and so does Commit once the
//     memtables are full.
//   - After a failed write to the manifest, Pebble calls its logger's Fatalf, which by default exits the process. If
//     Fatalf returns, Pebble continues.
//   - A failed directory sync panics on a background goroutine.
//   - Pebble syncs the directory entry of a new manifest together with the marker file that refers to the manifest. A
//     file system that does not order these two writes can keep the marker and lose the manifest.
//
// So failure.go and failstop.go turn the first three failures into ErrFailed, and sync the manifest's directory entry
// before the marker.
package store
