// Package fsm is the replicated state machine of kgs. It keeps the two key tables unused_keys
// and used_keys, the links, and the results that make retries safe. The package is
// deterministic: the same log entries cause the same writes on every node, no matter how they
// are grouped into batches. It reads no clock (each entry contains the leader's time), draws no
// random numbers (commands contain the secrets), and knows nothing of networks or HTTP.
//
// Programs should not import this package: its names may change in any release.
//
// # From entry to rows
//
// A raft log entry contains a pb.Entry: the commands that arrived while the previous entry was being
// committed. The entry names its command set, a numbered version of the commands and their effects. It also
// carries a recent value of the leader's hash chain, a running hash of all writes. Each replica compares that
// value with its own chain, to detect that its state has diverged.
//
// For each entry, [Machine.Apply]
//
//  1. stops the state machine if the entry has an unknown command set, or if this
//     replica's hash chain differs from the leader's;
//  2. advances the replicated clock (the latest time of any entry) to the entry's time;
//  3. applies each command, unless it is a retry of one that has been applied before;
//  4. deletes some rows that have expired;
//  5. writes the rows that nearly every command changes, once per entry, and ends the entry in
//     the store's batch, which extends the hash chain.
//
// All entries that raft passes in one call are committed as one store batch. Only then do
// readers see them.
//
// A malformed command is refused, because a fatal error would stop every node for good. Apart
// from background work, a refused command changes nothing. Tables that contradict each other
// stop the state machine ([ErrDamaged]).
//
// # Parts
//
// This package offers the public API, and applies the few commands that change the tables of
// several packages. The rest is in the folder internal, where the comment of each package names
// the tables that it owns:
//
//	core/        the key service: the key tables, receipts and voucher codes. Start with package keytable.
//	shortener/   links, with their indexes, visits, domains and webhooks
//	admin/       members, tokens, certificates, backups and restores
//
// The packages beside these folders serve all commands: they decode an entry, recognize
// retries, and encode rows and refusals.
//
// Package fsm/cmdset lists the command sets, and what each of them changed.
//
// Package keyspace has the arithmetic of keys, and package refmodel a second, plain
// implementation of all commands against which the tests compare this one. [Raft] is the only
// type that knows package raft.
package fsm
