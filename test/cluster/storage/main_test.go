// Package storage tests that all nodes keep the same state despite full disks, power losses and snapshots
// (P8 in docs/testing/README.md).
package storage

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
