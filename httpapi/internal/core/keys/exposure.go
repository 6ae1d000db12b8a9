package keys

import "github.com/kgs-cluster/kgs/fsm"

// safeShare is the highest share of valid codes that resists guessing. At this share, 10
// guesses per second at each of three nodes find one code a year.
const safeShare = 1e-9

// guessableWarning has no figures, so that a retry gets the same text. It needs no escaping in
// JSON.
const guessableWarning = "these codes can be guessed, because the key space is too small for so many: " +
	"use one with longer codes, or limit the attempts of each customer"

// Exposure tells how easy the codes of a key space are to guess. It is an upper bound of the chance
// that one guess hits a valid code, divided by safeShare. So above 1, the codes count as guessable.
//
// It returns exactly 1 if m is nil or the chance is unknown. An adaptive limit on wrong guesses is
// then at its strictest (see package codes), but Take does not warn that the codes are guessable.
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
