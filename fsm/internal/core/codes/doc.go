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
// The codes themselves are not stored, because each code can be computed from its number, called its
// position. The table only stores which ranges of positions, called runs, each batch has issued. A code is
// issued if its position lies in a run and the code contains no blocked word. A code gets a row of its own
// only when it is redeemed, undone or revoked. The type ledger reads and writes all rows.
//
// Only the runs decide whether a code is issued. So a restore that marks positions as used (burns them)
// neither issues a code nor invalidates one. If an admin bans an issued code from being issued (excludes it),
// the code is revoked only on request.
//
// A key space has one tier for each code length, and new codes come from the tier with the longest codes. In
// this package, a variable named space holds the id of the first tier, which stands for the whole key space.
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
//     revocations ([Report]). If the cluster lacks any of them, it suspends that key space.
//
// Tests: TestRecoveryConfirmsOnlyCommittedRedemptions and TestP11_AClusterSeesWhichChangesOfCodesItLacks in
// package fsm, and TestP11_RedemptionsApartSuspendTheKeySpace in test/cluster/membership.
//
// # Older releases
//
// A log entry must have the same effect in every release. So newer behaviour is guarded by tx.Uses, which
// reports whether the cluster has switched to a command set (a version of the log commands) that includes it.
package codes
