// Package keys tests that a cluster issues no key twice and accounts for every key: across faults, returns,
// aliases and key spaces that grow (P1, P2, P4 and P7 in docs/testing/README.md).
package keys

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
