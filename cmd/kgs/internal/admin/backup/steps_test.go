package backup

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The list of orders may have longer keys that are also keys of invoices.
func TestShorterKeysAreResumedFirst(t *testing.T) {
	steps := DisasterSteps([]FloorCost{
		{Keyspace: "invoices", Suspended: true, KeyLength: 9},
		{Keyspace: "orders", Suspended: true, KeyLength: 8},
	})

	_, afterOrders, _ := strings.Cut(strings.Join(steps, "\n"), "Resume orders")
	check.Contains(t, afterOrders, "Resume invoices")
}
