package numtext

import (
	"math"
	"testing"
)

func TestGrouped(t *testing.T) {
	for n, want := range map[uint64]string{
		0:              "0",
		999:            "999",
		1000:           "1,000",
		204105:         "204,105",
		math.MaxUint64: "18,446,744,073,709,551,615",
	} {
		if got := Grouped(n); got != want {
			t.Errorf("Grouped(%d) = %q, want %q", n, got, want)
		}
	}
}
