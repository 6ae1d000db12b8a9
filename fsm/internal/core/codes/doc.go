// Package codes issues, redeems and revokes voucher codes, the keys of redeemable key spaces. It owns the
// table codes.
//
// A batch is the set of codes that one request issued. The API and the stored rows call it a take (pb.Take).
// The codes of a batch share a label, a number of uses, a start and an expiry.
//
// Each redemption has a reference, a name that the caller chooses, such as an order id. To undo a redemption
// is to give the use back to the code. The function validity decides whether a code can be redeemed, for both
// [Table.Change] and [Reader.Verify].
//
// # Storage
//
// The table does not store the codes themselves. It stores runs, the ranges of positions that each batch has
// issued, and computes a code from its position. A code is issued if its position lies in a run and the code
// has no blocked word. A code gets a row of its own only when it is redeemed, undone or revoked. The type
// ledger reads and writes all rows.
//
// The runs are independent of the table used_keys. So burning keys, as a floor or a restore does, neither
// issues a code nor invalidates one. Excluding an issued code revokes it only if the admin asks for that.
//
// A key space has one tier for each code length, and new codes come from the tier with the longest codes. In
// this package, a variable named space is the id of the first tier, which identifies the whole key space. For
// tiers and positions, see [github.com/kgs-cluster/kgs/fsm/internal/core/keytable].
//
// # Restores and lost log entries
//
// Changes go in one direction only:
//
//   - A revocation is permanent.
//   - A reference goes from unknown to redeemed to undone, or directly from unknown to undone.
//   - A code starts and expires by the replicated clock, which only an admin can turn back.
//   - Only an admin can change the start or the expiry of a batch. Each change has a later timestamp than the
//     previous change, and the latest change wins.
//
// The cluster's state and a backup can therefore be merged without conflicts. A restore keeps the cluster's
// rows, and adds what only the backup knows ([Merger]). In merge.go, own is the cluster's row and theirs is
// the backup's row.
//
// Invariant: whenever kgs learns that lost log entries may have redeemed or revoked codes, it suspends their
// key space. A suspended key space refuses new redemptions until an admin accepts the loss. Otherwise a
// second order could redeem a spent code. There are three cases:
//
//   - A recovery or a repair cannot know what is lost, so it suspends all redeemable key spaces
//     ([Table.SuspendAll]).
//   - Restoring a backup from another log also suspends them all ([Merger.Finish]).
//   - A node that served requests apart from the cluster, as in a split brain, reports its redemptions and
//     revocations ([Report]). If the cluster lacks any of them, it suspends that key space.
//
// Tests: TestRecoveryConfirmsOnlyCommittedRedemptions and TestP11_AClusterSeesWhichChangesOfCodesItLacks in
// package fsm, and TestP11_RedemptionsApartSuspendTheKeySpace in test/cluster/membership.
//
// # Command sets
//
// A log entry must have the same effect in every release. So newer behaviour depends on tx.Uses, which
// reports whether the cluster's command set includes that behaviour (package cmdset).
package codes
