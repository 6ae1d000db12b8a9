// Package codes issues, redeems and revokes voucher codes. A voucher code is a key of a key space that is
// marked as redeemable. The package owns the table codes.
//
// One request issues a batch of codes, which share a label, a number of uses, a start and an expiry. The API
// and the stored rows call a batch a take (pb.Take).
//
// To redeem a code is to spend one of its uses. The caller names each redemption with a reference, such as an
// order id. To undo a redemption is to give the use back to the code.
//
// # Storage
//
// kgs does not store the codes themselves, because it can compute each code from its number. The table stores
// only ranges of numbers: for example, that batch 7 has issued the numbers 1000 to 1999. Every code in such a
// range counts as issued, unless it contains a blocked word. A code gets a row of its own only when a caller
// redeems it, undoes a redemption or revokes it. The type ledger reads and writes all rows.
//
// The tables of used and excluded keys do not decide whether a code is valid. For example, a restore may mark a
// code's number as used for good, but that neither issues the code nor invalidates it. And if an admin excludes
// (bans) a key that was already issued as a code, the code stays valid, unless the admin also asks to revoke it.
//
// A key space can grow to longer codes, and new codes always have the longest length so far. The codes of one
// length are called a tier, and each tier has an id. In this package, a variable named space identifies a
// whole key space by the id of its first tier.
//
// # Restores
//
// A restore must not make spent codes valid again. So it keeps the cluster's rows, and only adds what the
// backup alone knows ([Merger]). This merge has no conflicts, because every change goes in one direction:
//
//   - A revocation is permanent.
//   - A reference goes from unknown to redeemed to undone, or directly from unknown to undone.
//   - A code starts and expires by the cluster's shared clock, which only an admin can turn back.
//   - If an admin changes the start or the expiry of a batch, the change gets a later timestamp than the
//     previous change, and the latest change wins.
//
// # Lost log entries
//
// Invariant: whenever kgs learns that lost log entries may have redeemed or revoked codes, it suspends their
// key space. A suspended key space refuses new redemptions until an admin accepts the loss. Otherwise a
// second order could redeem a spent code. There are three cases:
//
//   - The cluster is recovered from one surviving node, or a damaged log is repaired. Nobody knows what was
//     lost, so all redeemable key spaces are suspended ([Table.SuspendAll]).
//   - A restored backup comes from another cluster, or has entries that this cluster has lost. Again all are
//     suspended ([Merger.Finish]).
//   - A node served requests while it was cut off, as in a split brain. It reports its redemptions and
//     revocations ([Reports]). If the cluster lacks any of them, it suspends that key space.
//
// Tests: TestRecoveryConfirmsOnlyCommittedRedemptions and TestP11_AClusterSeesWhichChangesOfCodesItLacks in
// package fsm, and TestP11_RedemptionsApartSuspendTheKeySpace in test/cluster/membership.
//
// # Older releases
//
// A log entry must have the same effect in every release. So newer behaviour is guarded by tx.Uses, which
// reports whether the cluster has switched to a command set (a version of the log commands) that includes it.
package codes
