// Package leadership tests how a cluster changes its leader, by transfer or after a failure, and that clients are
// served meanwhile (P9 in docs/testing/README.md).
package leadership

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
