package docs

import (
	"os"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// make test-real runs the file, so the page must print exactly that.
func TestManualPrintsTheChaosTestThatRuns(t *testing.T) {
	page := check.Must(os.ReadFile("../../docs/testing/chaos.md"))
	example := check.Must(os.ReadFile("../real/chaos/example_test.go"))

	check.Contains(t, string(page), "```go\n"+string(example)+"```\n")
}
