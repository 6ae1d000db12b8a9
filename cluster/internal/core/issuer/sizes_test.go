package issuer

import (
	"math"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyLargeKeySpacesAffordLargeBuffers(t *testing.T) {
	check.Equal(t, affordableBuffer(900_000), 10_000)
	check.Equal(t, affordableBuffer(1_000_000_000), 10_000)
	check.Equal(t, affordableBuffer(56_800_235_584), 568_002)
	check.Equal(t, affordableBuffer(math.MaxInt64), math.MaxInt32)
}
