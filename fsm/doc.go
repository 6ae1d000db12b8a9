// Package fsm is the replicated state machine of kgs. It keeps the two key tables unused_keys and used_keys,
// the links, and the results that make retries safe. The package is deterministic: the same log entries cause
// the same writes on every node, no matter how they are grouped into batches. It reads no clock (each entry
// contains the leader's time), draws no random numbers (commands contain the secrets), and knows nothing of
// networks or HTTP.
//
// # From entry to rows
//
// A raft log entry contains a pb.Entry: the commands that arrived while the previous entry was being
// committed. For each entry, [Machine.Apply]
//
//  1. stops the machine if the entry has an unknown version of the command set, or if this replica's hash
//     chain differs from the proposer's;
//  2. advances the machine's clock to the entry's time;
//  3. applies each command, unless it is a retry of one that has been applied before;
//  4. deletes some rows that have expired;
//  5. writes the rows that nearly every command changes, once per entry, and ends the entry in the store's
//     batch, which extends the hash chain.
//
// All entries that raft passes in one call are committed as one store batch. Only then do readers see them.
//
// A malformed command is refused, because a fatal error would stop every node for good. Apart from background
// work, a refused command changes nothing. Tables that contradict each other stop the machine ([ErrDamaged]).
//
// # Parts
//
// This package offers the public API, and applies the commands that change the tables of several parts: InitCluster,
// DeleteDomain, SetClock, RaiseVersion and RecoverCluster. The rest is in the packages under internal, whose comments
// name their tables.
//
// These parts have state:
//
//	keytable    generates, leases, returns and binds keys; creates and grows key spaces
//	linktable   creates, changes and deletes links, and adds visits to them
//	codes       issues, redeems and revokes the codes of redeemable key spaces
//	restore     replaces the state with that of a backup, and burns the keys that somebody may have
//	dedup       gives a repeated command one effect and one answer
//	lists       returns pages of links and tags, and keeps their indexes
//	urlindex    finds a link by its URL
//	tally       counts visits, and sums them by tag and domain
//	webhooks    queues events, and records when a failed delivery is retried
//	domains     keeps the host names under which links are served
//	tokens      keeps the tokens, and authenticates clients
//	members     keeps the addresses of the nodes, and which are removed or barred
//	changelog   keeps the latest changes of links for watchers
//	linkcache   keeps recently read links for redirects
//
// They share these:
//
//	txn         the entry that is being applied, with its batch and the cluster's state
//	schema      how rows are keyed and encoded, and what a restore does with each table
//	refusal     the results of refused commands
//	backup      the backup file
//	burn        how many keys a restore or a recovery burns: margins and floors
//	lostlog     the places where the log has lost entries
//	spacerow    what the row of a key space means
//	receipts    the sealed proof of which keys a caller was given
//	jump        where the leases of a new term begin
//	codec       decodes entries and encodes links faster than package proto
//
// The module's internal/cmdset names the versions of the command set.
//
// Package keyspace has the arithmetic of keys, and package refmodel a second, plain implementation of all commands
// against which the tests compare this one. [Raft] is the only type that knows package raft.
package fsm
