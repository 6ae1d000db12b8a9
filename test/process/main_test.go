// Package process tests kgs with real processes: kill -9, restarts and real files.
//
// Tests that mostly wait run in parallel. Those that load the machine, need a calm one or set the environment do not.
package process

import (
	"os"
	"testing"

	"github.com/kgs-cluster/kgs/test/proc"
)

func TestMain(m *testing.M) {
	code := m.Run()
	proc.Clean()
	os.Exit(code)
}
