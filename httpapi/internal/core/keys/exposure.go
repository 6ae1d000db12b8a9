package keys

import "github.com/kgs-cluster/kgs/fsm"

// safeShare is the share of valid codes at which 10 guesses per second at each of three nodes find one a year.
const safeShare = 1e-9

// guessableWarning has no figures, so that a retry gets the same text. It needs no escaping in JSON.
const guessableWarning = "these codes can be guessed, because the key space is too small for so many: " +
	"use one with longer codes, or limit the attempts of each customer"

// Exposure returns the share of valid codes in a key space, as a multiple of the highest one that resists guessing. It
// returns 1 if it cannot tell. m may be nil.
func Exposure(m *fsm.Machine, space string) float64 {
	if m == nil {
		return 1
	}
	share, err := m.ValidShare(space)
	if err != nil {
		return 1
	}
	return share / safeShare
}
