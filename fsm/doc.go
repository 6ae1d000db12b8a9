// Package fsm is the replicated state machine of kgs. It keeps the two key tables unused_keys and used_keys,
// the links, and the results that make retries safe. The package is deterministic: the same log entries cause
// the same writes on every node, no matter how they are grouped into batches. It reads no clock (each entry
// contains the leader's time), draws no random numbers (commands contain the secrets), and knows nothing of
// networks or HTTP.
//
// # From entry to rows
//
// A raft log entry contains a pb.Entry: the commands that arrived while the previous entry was being
// committed. For each entry, Machine.Apply
//
//  1. stops the machine if the entry has an unknown version of the command set, or if this replica's hash
//     chain differs from the proposer's (chain.go);
//  2. advances the machine's clock to the entry's time (clock.go);
//  3. applies each command, unless it is a retry of one that has been applied before (requests.go);
//  4. writes the rows that nearly every command changes, once per entry, and ends the entry in the store's
//     batch, which extends the hash chain.
//
// All entries that raft passes in one call are committed as one store batch.
//
// # Keys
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
//     cursor a random distance, in case this log was set back unnoticed (jumps.go).
//   - A deleted link leaves a tombstone. Its key or alias stays used forever: it can be neither reused for a
//     new link nor returned.
//   - If an alias is also a key of some key space, the entry that creates the link marks the alias as used
//     there, even if the key has not been generated yet.
//   - No string can be a key of two key spaces, because all links are in one table. A new key space that
//     overlaps with another one is refused.
//   - Existing aliases that are keys of a new key space are claimed when it is created. If there are many
//     links to search, its first Generates claim the rest, and no key is generated before all are claimed.
//     If the key space is case-insensitive, no new alias that belongs to it is accepted before then either,
//     because an older one could differ only in case. A restore repeats the search, unless both the cluster
//     and the backup had completed it.
//   - A key space grows by one character when all its keys have been generated (grow.go). Because it never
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
//     tables that contradict each other stop the machine (ErrDamaged), because continuing could issue a key
//     twice.
//   - A front end must retry a command within SessionIdle. Afterwards its result may have been deleted.
//   - The number of keys lost in a crashed leader's buffer is an upper bound: the keys leased for the
//     buffer, minus those that the leader reported as handed out or released before a leader of the next
//     term leases keys. A deposed leader that is still running can do both later (deposed.go).
//   - A token that has expired by the machine's clock has no effect: it counts neither towards MaxTokens nor
//     as an admin token. The next CreateToken deletes its row. Revoking a token deletes its row at once.
//
// # Files
//
//	machine.go         the Machine and Apply
//	internal/codec     decodes entries and encodes links faster than package proto
//	raft.go            the adapter for raft, the only file that imports it
//	version.go         the versions of the command set, RaiseVersion
//	errors.go          the errors of refused commands
//	chain.go           compares this replica's hash chain with the leader's
//	clock.go           SetClock, which corrects the machine's clock
//	requests.go        request ids of front ends: one effect, one answer
//	idempotency.go     the same for the idempotency keys of clients
//	work.go            how long a command takes to apply
//
//	keys.go            Generate, Lease, Release, ReturnKeys
//	jumps.go           which positions a Lease takes
//	internal/jump      the arithmetic of jumps
//	returning.go       splits a large ReturnKeys
//	deposed.go         Release by a deposed leader
//	bound.go           which keys of the newest leases have links
//	keyspaces.go       CreateKeyspace
//	grow.go            GrowKeyspace, UpdateKeyspace
//	folding.go         spellings of keys in case-insensitive key spaces
//	receipt.go         receipts: the sealed proof of which keys a caller was given
//
//	links.go           CreateLink, UpdateLink, DeleteLink
//	lifetime.go        limits of links, VisitLink, index rows
//	rules.go           limits of redirect rules and password hashes
//	urlindex.go        the URL index, find_if_exists
//	listindex.go       BuildIndex: the indexes for lists, and the counts of tags
//	visits.go          AddVisits, DeleteVisits
//	visitrow.go        adds to the visits of a link without decoding all of them
//	visitnames.go      keeps the frequent referrers, browsers and systems
//	tally.go           visits by day, hour and country
//	visitsums.go       their sums by tag and domain
//	misses.go          visits to unknown keys
//	linkid.go          the IDs of links, which include their domains
//	domains.go         PutDomain, DeleteDomain
//	domains_keys.go    how domains share the key tables
//	domains_lists.go   lists of one domain
//	owners.go          owners of links and receipts
//	members.go         InitCluster, PutNode, RemoveNode, ReadmitNode
//	tokens.go          CreateToken, RevokeToken, RequireTokens
//	token.go           the text of a token, authentication
//	webhooks.go        PutWebhook, DeleteWebhook
//	webhooks_queue.go  their events: RecordDelivery, SweepWebhook
//	webhooks_visits.go their counts of visits
//
//	backup.go          the backup file
//	backup_check.go    verifies its rows
//	restore.go         StageBackup, RestoreBackup
//	restore_plan.go    up to which position keys are burned
//	margins.go         how far that is above the known ones
//	restore_skipped.go the skipped keys that stay unused
//	restore_merge.go   builds the new state
//	restore_keys.go    its table used_keys
//	restore_records.go its idempotency records
//	restore_domains.go its domains
//	restore_present.go the state that it replaces
//	restore_job.go     BeginRestore, AbortRestore
//	restore_draft.go   the large tables of a job's new state
//	restore_prepare.go builds and updates them in the background
//	restore_switch.go  completes them at the job's RestoreBackup
//	recover.go         RecoverCluster
//	recoveries.go      the places where the log has lost entries
//	floors.go          positions below which the operator forbids new keys
//	floors_raise.go    raises them in a key space that exists
//
//	reads.go           reads for other packages
//	lists.go           lists of links
//	listsource.go      their candidates
//	listfilter.go      their filters
//	listtotal.go       their totals
//	tags.go            lists of tags
//	visitreads.go      sums of visits
//	changes.go         the latest changes of links, for watchers
//	waiters.go         waits until an entry has been applied
//	linkcache.go       cache of recently read links
//	tables.go          keys of rows; the key tables in the store
package fsm
