// Package fsm is the replicated state machine of kgs. It keeps track of which keys are free and which are used, in
// the tables unused_keys and used_keys. It also stores the links, and the results of recent commands, with which it
// answers retries.
//
// The package is deterministic: the same log entries cause the same writes on every node, no matter how they are
// grouped into batches. It reads no clock, because each entry contains the leader's time. It draws no random numbers,
// because a command that needs a random secret brings that secret along. And it knows nothing of networks or HTTP.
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
// For each entry, [Machine.Apply] takes these steps:
//
//  1. Stops the state machine if the entry has an unknown command set, or if this replica's hash chain differs from
//     the leader's.
//  2. Advances the replicated clock (the latest time of any entry) to the entry's time. If the whole cluster was down
//     for a long time before this entry, Apply also pauses small key spaces and the redemption of voucher codes.
//  3. Applies each command, unless the command is a retry of one that has been applied before.
//  4. Deletes some rows that have expired.
//  5. Writes the rows that nearly every command changes, such as the cluster's state, once for the whole entry.
//  6. Adds the entry's writes to the hash chain.
//
// All entries that raft passes in one call are committed as one store batch. Readers see the entries' writes only
// after that commit.
//
// A malformed command is refused instead of causing a fatal error, because every node would hit that error and stop
// for good. A refused command changes nothing, except that it may advance background work. If the state machine finds
// that its tables contradict each other, it does stop, with [ErrDamaged].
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
// Package keyspace computes keys from their numbers. Package test/refmodel is a second, simple implementation of
// all commands, and the tests compare the state machine with it. [Raft] is the only type here that depends on
// hashicorp/raft.
//
// # Adding a command
//
// A command is a write that goes through the raft log. For a small example of steps 1 to 5, run git grep
// DeleteVisits. Paths start at the root of the repository.
//
//  1. Define the command, and the rows that it stores, in fsm/pb/*.proto. Then run make proto.
//  2. Name the command set that introduces the command: add a constant in fsm/cmdset, and a case in Needs in
//     fsm/version.go. docs/CONTRIBUTING.md says when you need a new command set.
//  3. Apply the command in the package in fsm/internal that owns the affected table, and add a case in execute
//     in fsm/apply.go.
//  4. Let a node propose the command: add a method to cluster.Node, and to the interface Node of the handler's
//     package. If the feature needs background work, start that in cluster/parts.go.
//  5. Add the HTTP route: a handler in httpapi/internal, and a line in httpapi/routes.go with the role that a
//     caller needs and the route's cost. Describe the route in httpapi/internal/openapi/openapi.yaml.
//  6. Add the feature to httpapi/client, to a subcommand in cmd/kgs, and to the web UI in
//     httpapi/internal/ui/static. If the feature concerns keys or links, also add it to httpapi/typescript,
//     httpapi/python and test/real/clients.
//  7. Test the command. Give it the same effect in the reference model test/refmodel. In
//     fsm/world_commands_test.go, add random commands that set every field (TestEveryFieldAgainstModel checks
//     that). In test/sim, add a simulated user who sends the command.
//
// Some commands need more:
//
//   - If the command is slower to apply than creating a link, add a case in [Work], which estimates how long a
//     command takes.
//   - If it changes nothing that a client would miss after a loss, such as maintenance, exclude it in [IsChange].
//   - If it uses a new table, add a name in store/table.go, and an entry in fsm/internal/schema/fate.go that says
//     whether a restore replaces, keeps or drops the table. If a restore must do anything else with the table, add
//     a rule in fsm/internal/admin/restore/rules.go.
//   - If it can be refused for a new reason, follow the steps in fsm/internal/refusal/doc.go.
//   - If it must work before kgs cluster init, add a case in NeedsInit, both in fsm/founding.go and in
//     httpapi/internal/router/route.go.
package fsm
