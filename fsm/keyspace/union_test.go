package keyspace

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestUnion(t *testing.T) {
	got := Union([]Run{{20, 30}, {5, 10}, {7, 8}, {15, 15}, {0, 6}, {10, 12}, {40, 35}})
	check.DeepEqual(t, got, []Run{{0, 12}, {20, 30}})
}
