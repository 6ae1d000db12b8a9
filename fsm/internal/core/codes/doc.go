// Package codes issues, redeems and revokes the codes of redeemable key spaces. It keeps the table codes.
//
// A code is issued if its position lies in a run of a take, and it has no blocked word. Only Take writes runs, so
// nothing that happens to used_keys, such as a floor or a restore, can issue a code or make one invalid. A code has no
// row of its own until it is redeemed, undone or revoked.
//
// # A code never becomes valid again by itself
//
// Every fact only moves forward. A take or a code is revoked for good. A reference goes from unknown to redeemed to
// undone, or directly to undone. A code expires by the machine's clock, which only an admin can set back.
//
// So two states have a union, and that is what a restore leaves: the cluster's rows, and those facts of the backup that
// the cluster lacks ([Merger]). If the log has lost entries, they may have redeemed codes. Then the key space is
// suspended: it refuses new redemptions until an admin accepts the loss.
package codes
