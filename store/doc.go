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
//   - A [Batch] takes the writes of log entries, and reads them on top of the committed state.
//   - A [DB] reads the latest commit. A [View] is a snapshot for any goroutine, and can be
//     written as a stream, which [DB.Restore] reads. A [Reader] is a faster snapshot for one
//     goroutine. A [Checkpoint] is a snapshot of the files, whose stream is faster to restore.
//   - A [Draft] is a new state that is built beside the current one, while a [Tracker] records
//     which rows change. [Batch.Switch] and [Batch.Replace] are log entries that replace all
//     rows.
//
// # On disk
//
//	Dir/LOCK             held while open
//	Dir/CURRENT-STATE    the name of the current state directory
//	Dir/state-000007/    that directory, a Pebble database
//
// In the database, the first byte of every key is the number of its table:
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
//
// # Crash matrix
//
// "Killed" means that the process is killed, or that a power loss drops unsynced data and
// directory entries at random. Each line has a test in crash_test.go, failure_test.go,
// restore_test.go, draft_test.go, checkpoint_test.go, damage_test.go or open_test.go.
//
//	killed                                what the next Open finds
//	------                                ------------------------
//	between Commits                       the state after some earlier Commit, at least up to the last Flush;
//	                                      raft replays the entries after it
//	inside a Commit, before Flush         the same: a batch is applied entirely or not at all
//	inside Rewrite                        as in a Restore
//	inside Batch.Replace                  as in a Restore: the old state without the batch, or the new one
//	while a Draft exists                  the old state; the Draft is removed
//	while a Checkpoint is taken or open   as between Commits; the Checkpoint is removed
//	inside Batch.Switch                   as in Batch.Replace
//	inside Flush, or a flush or           the same; half-written tables are removed by Pebble
//	compaction in the background
//	after Flush returned nil              at least everything committed before Flush was called
//	inside the very first Open            an empty state: the creation is repeated
//	inside a later Open                   the same state as before
//	Restore, reading the stream or        the old state; the incomplete directory is removed
//	building the new directory
//	Restore, before the rename of         the old state; the new directory is removed
//	CURRENT-STATE
//	Restore, after the rename, before     either the old or the new state, complete; the other directory
//	its directory is synced               is removed
//	after Restore returned nil            the new state
//	while the old state is removed        the new state; the rest of the old one is removed
//
//	fails without a crash                 what happens
//	----------------------                ------------
//	the stream of a Restore               an error; the old state stays in use, the new directory is removed
//	a write in a Restore (full disk)      the same
//	the directory sync after the rename   ErrFailed: which state a power loss would leave is unknown
//	a background write, on a full disk    it is retried while AwaitRoom returns true; Commit blocks once the
//	                                      memtables are full. Otherwise as below
//	a write or sync of a flush or a       ErrFailed: OnFatal is called, and every later Commit and Flush fails.
//	compaction                            Reads still work. Nothing more is written, even if the disk has
//	                                      space again: the next Open finds a prefix
//	a checksum, when reading              ErrCorrupt for the reader, ErrFailed as above, and Damage, also after
//	                                      the next Open. If the rows are intact, Rewrite repairs it after an
//	                                      Open with RowsOnly
//	a read or write of a Checkpoint       an error, and Damage unless the disk is full; the store goes on
//	a checksum or a missing file at Open  ErrCorrupt, with the advice to rejoin or recover the node
//	a checksum in the manifest, at Open   the same, or the state of an earlier Flush, which the caller must
//	                                      compare with its log; see Options.CheckPosition
//
// # Design decisions and measurements
//
// Measured on 2 shared cores with 8-byte random keys and 100-byte values; see bench_test.go.
//
// Lookups use iterators with L6 filters instead of Pebble's Get, which does not use the bloom
// filters of the last level: looking up an absent key takes 1.4 us instead of 8 us. A batch
// reuses these iterators: checking that a key is absent and putting it takes 2.6 us;
// IndexedBatch.Get and Set take 7.8 us. An indexed batch costs 0.11 us per Put. A plain batch
// with a map beside it costs the same, so the indexed batch stays. Most lookups of idempotency
// records and new aliases skip the memtables, see unflushed.go.
//
// Pebble steps over deleted rows one by one until it compacts them, and a large store can keep millions of
// them. When a Batch or a Reader meets many deleted rows, in any table, the store remembers their key range,
// and later Batches and Readers seek past it. So callers can use a table as a queue, and need no cursor. A
// DB, a View and a Cursor lack this shortcut.
//
// Restore writes rows into sorted tables and ingests them: a million take 0.35 s, without memtables
// or compactions.
//
// Memory of a whole process that has loaded a million rows and reads them at random, static
// binary: 220 MB with the defaults, 390 MB with 32 MiB memtables and a larger cache.
//
// According to its source, Pebble 2.1.7 handles disk errors as follows. It retries a failed
// flush immediately and forever, while Flush blocks and, with full memtables, Commit too. After
// a failed manifest write it calls Logger.Fatalf, by default os.Exit, and continues if that
// returns. A failed directory sync panics on a background goroutine. The directory entry of a
// new manifest is synced together with the marker that refers to it, so a file system that does
// not order these writes can keep the marker and lose the manifest. failure.go and failstop.go
// turn the failures into ErrFailed and sync the manifest's directory entry first.
package store
