package tokens

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTheFilterHasOnlyWhatTheTablesHave(t *testing.T) {
	id, hash, _ := Parse(Generate())
	otherID, otherHash, _ := Parse(Generate())

	// Two slots have the token, and one is overwritten.
	filter := filter{}
	filter.count(id, hash[:], 1)
	filter.count(id, hash[:], 1)
	filter.count(id, hash[:], -1)
	check.Equal(t, filter.mayHave(id, otherHash[:]), true)
	check.Equal(t, filter.mayHave(otherID, hash[:]), true)
	check.Equal(t, filter.mayHave(otherID, otherHash[:]), false)

	filter.count(id, hash[:], -1)
	check.Equal(t, len(filter), 0)
}
