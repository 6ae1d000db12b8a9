package spacerow

import "github.com/kgs-cluster/kgs/fsm/pb"

// Inherit gives row the name and the settings of another row. The settings are everything that an admin chooses,
// except the key length. The id, the permutation key and the counters are not copied.
//
// If you add a setting, copy it here. Every new row gets its settings from Inherit, so the setting would
// otherwise be lost, for example when the key space grows and gets a row for longer keys.
func Inherit(row, from *pb.Keyspace) {
	// These never change.
	row.Name = from.Name
	row.Alphabet = from.Alphabet
	row.Prefix = from.Prefix
	row.Check = from.Check
	row.CaseInsensitive = from.CaseInsensitive
	row.NoLeadingZero = from.NoLeadingZero
	row.Blocklist = from.Blocklist
	row.Redeemable = from.Redeemable
	row.Standalone = from.Standalone

	// An update changes these, but only in the row of the last tier.
	row.Grow = from.Grow
	row.RequireReceipt = from.RequireReceipt
	row.WritersNeedReceipt = from.WritersNeedReceipt
	row.Restricted = from.Restricted
	row.Retired = from.Retired
}
