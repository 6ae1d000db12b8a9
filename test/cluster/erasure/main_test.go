// Package erasure tests that the old text of deleted and edited links leaves the nodes' disks (P17 in
// docs/testing/README.md).
package erasure

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
