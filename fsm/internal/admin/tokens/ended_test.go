package tokens

import (
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTheFilterHasOnlyWhatTheRingsHave(t *testing.T) {
	id, hash, _ := Parse(Generate())
	otherID, otherHash, _ := Parse(Generate())
	slot := slices.Concat([]byte(id), hash[:])

	// Two slots have the token, and one is overwritten.
	filter := endedFilter{}
	filter.count(slot, 1)
	filter.count(slot, 1)
	filter.count(slot, -1)
	check.Equal(t, filter.mayHave(id, otherHash[:]), true)
	check.Equal(t, filter.mayHave(otherID, hash[:]), true)
	check.Equal(t, filter.mayHave(otherID, otherHash[:]), false)

	filter.count(slot, -1)
	check.Equal(t, len(filter), 0)
}
