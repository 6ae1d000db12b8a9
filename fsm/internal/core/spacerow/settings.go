package spacerow

import "github.com/kgs-cluster/kgs/fsm/pb"

// Inherit gives row the name and the settings of from: all that an admin chooses for a key space,
// except the length. It leaves the id, the secret and the counters of row as they are.
//
// Every new row gets its settings here, whether it comes from a request, from growth or from a
// backup. A setting that is missing here would be lost when the key space grows.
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

	// An update changes these, but only in the row of the last length.
	row.Grow = from.Grow
	row.RequireReceipt = from.RequireReceipt
	row.Restricted = from.Restricted
	row.Retired = from.Retired
}
