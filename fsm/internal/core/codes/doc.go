// Package codes issues, redeems and revokes the codes of redeemable key spaces, such as
// vouchers. It owns the table codes.
//
// A take is a batch of codes that one request has issued. They share their terms: a label, a
// number of uses, a start and an expiry. A reference is the caller's name for a redemption, such
// as an order id. The function validity decides whether a code can be redeemed, for both
// [Table.Change] and [Reader.Verify].
//
// New codes come from the last length of a key space, which is the longest. The id of the first
// one identifies the whole key space, and is called space here. For lengths, see
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable].
//
// A code is issued if its position lies in a run of a take, and it has no blocked word. Only
// Take writes runs, so nothing that happens to used_keys, such as a floor or a restore, can
// issue a code or make one invalid. A code has no row of its own until it is redeemed, undone
// or revoked. An exclusion revokes an issued code only if it says so. [Reader.List] spells the
// issued codes again from the runs.
//
// To undo a redemption is to give its use back to the code. The ledger reads and writes the rows,
// and keeps those with counts in memory until it is flushed. A draft is the state that a restore
// is building, and its pending rows are those of the backup that have yet to be merged. In a
// merge, own is the cluster's row and theirs the backup's. A redemption is unconfirmed if a
// recovery cannot tell whether its log entry was committed.
//
// # A code never becomes valid again by itself
//
// All changes are monotonic. A revocation is permanent. A reference goes from unknown to
// redeemed to undone, or directly to undone. A code starts and expires by the machine's clock,
// which only an admin can turn back. Only an admin can change the start or the expiry of a take,
// too. Each change of either has a later time than the one before, and the latest one counts.
//
// Two states can therefore be merged without conflicts. A restore keeps the cluster's rows, and
// adds what only the backup knows ([Merger]).
//
// Invariant: whenever kgs learns of lost log entries that may have redeemed or revoked codes, it
// suspends their key space. The key space then refuses new redemptions until an admin accepts the
// loss. Otherwise a second order could redeem a spent code. kgs learns of such entries in three ways:
//
//   - A recovery or a repair cannot know what is lost, so it suspends all key spaces ([Table.SuspendAll]).
//   - So does the restore of a backup from another log ([Merger.Finish]).
//   - A node that has served apart from the cluster reports what it has done ([Report]). The cluster
//     suspends a key space that lacks any of that.
//
// Tests: TestRecoveryConfirmsOnlyCommittedRedemptions and TestP11_AClusterSeesWhichChangesOfCodesItLacks
// in package fsm, and TestP11_RedemptionsApartSuspendTheKeySpace in test/cluster/membership.
//
// # Versions
//
// A log entry must have the same effect in every release. So newer behaviour depends on
// tx.Uses, which reports whether the entry's version of the command set has it (package cmdset).
package codes
