// Package membership tests who belongs to a cluster: how it forms, how nodes join, move and leave, and that it
// refuses strangers and copies.
package membership

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
