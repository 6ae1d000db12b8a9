package keys

import "github.com/kgs-cluster/kgs/fsm"

// safeShare is the highest share of valid codes that resists guessing. At this share, 10
// guesses per second at each of three nodes find one code a year.
const safeShare = 1e-9

// guessableWarning has no figures, so that a retry gets the same text. It needs no escaping in
// JSON.
const guessableWarning = "these codes can be guessed, because the key space is too small for so many: " +
	"use one with longer codes, or limit the attempts of each customer"

// Exposure returns the share of valid codes in a key space, divided by safeShare. Above 1, codes
// can be guessed. It returns 1 if m is nil or the share is unknown. That is the cautious value: a
// wrong guess then costs its full price, but the response has no warning.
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
