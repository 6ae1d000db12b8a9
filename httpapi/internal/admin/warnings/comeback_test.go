package warnings

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestLowKeysSayWhenReturnedOnesComeBack(t *testing.T) {
	now := time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)
	back := fsm.Comeback{Keys: 600, First: now.Add(time.Hour), Last: now.Add(time.Hour)}

	var l List
	l.checkKeysLeft(cluster.KeyspaceStats{Name: "orders", Size: 1000, Comeback: back}, now)
	check.Equal(t, len(l.warnings), 1)
	check.Contains(t, l.For(admin)[0].Message, "0 of 1,000 keys left", "; 600 returned keys come back at 2027-01-31T13:00:00Z")
}
