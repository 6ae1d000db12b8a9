// Package recovery tests what admins do after data is lost: restore a backup, recover from a lost majority, repair a
// node or let it rejoin. None of these may issue a key twice (P1 in docs/testing/README.md).
package recovery

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
