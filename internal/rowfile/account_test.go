package rowfile

import (
	"math/rand/v2"
	"testing"
)

// IsDecimal and IsGrouped skip their patterns for most cells, but never for one that matches.
func TestShortcutsAgreeWithThePatternsOfNumbers(t *testing.T) {
	parts := []string{"1", "12", "123", "000", "0", "00", ".", ",", "'", "’", " ", "\u202f", "E+", "e", "-", "x"}
	r := rand.New(rand.NewPCG(1, 2))

	decimals, groups := 0, 0
	for range 50_000 {
		cell := ""
		for range r.IntN(6) {
			cell += parts[r.IntN(len(parts))]
		}

		isDecimal := decimal().MatchString(cell)
		if IsDecimal(cell) != isDecimal {
			t.Fatalf("IsDecimal(%q) = %t, want %t", cell, !isDecimal, isDecimal)
		}
		if isDecimal {
			decimals++
		}

		isGrouped := grouped().MatchString(cell)
		if IsGrouped(cell) != isGrouped {
			t.Fatalf("IsGrouped(%q) = %t, want %t", cell, !isGrouped, isGrouped)
		}
		if isGrouped {
			groups++
		}
	}

	if decimals < 50 || groups < 50 {
		t.Errorf("only %d cells were decimal and %d grouped, want at least 50 of each", decimals, groups)
	}
}
