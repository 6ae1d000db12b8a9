package spacerow

import "github.com/kgs-cluster/kgs/fsm/pb"

// Inherit copies the name and the settings of a key space from one row to another. It copies everything that
// an admin chooses, except the key length. It leaves the id, the permutation key and the counters of row
// unchanged.
//
// Every new row gets its settings from Inherit, whether the row comes from a request, from growth or from a
// backup. So add each new setting here, or it will be lost when the key space grows.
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
	row.Restricted = from.Restricted
	row.Retired = from.Retired
}
