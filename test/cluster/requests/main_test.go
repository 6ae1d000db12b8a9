// Package requests tests what the answer to a request promises: an acknowledged link survives, a retry has one
// effect, a read is current, and "failed" means that nothing happened (P3, P5, P6 and P10 in docs/testing/README.md).
package requests

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
