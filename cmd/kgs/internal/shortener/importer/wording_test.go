package importer

import (
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
)

func TestAnInterruptedDryRunHasRestoredNothing(t *testing.T) {
	r := &reporter{words: restoreWording{dryRun: true}, done: "jobs"}
	clitest.CheckContains(t, r.interruptedError().Error(), "all links up to jobs are checked")
}
