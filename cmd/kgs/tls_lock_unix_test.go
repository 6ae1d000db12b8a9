//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Ansible runs a task for all hosts at once.
func TestTLSInitInParallel(t *testing.T) {
	for range 30 {
		dir := filepath.Join(t.TempDir(), "tls")
		run := func(nodes string) clitest.Result {
			return kgs.Run(t, "", "tls", "init", "--if-not-exists", "--dir", dir, "--nodes", nodes)
		}

		results := make([]clitest.Result, 6)
		var running sync.WaitGroup
		for i := range results {
			running.Go(func() { results[i] = run(fmt.Sprint("n", i%3)) })
		}
		running.Wait()

		for _, result := range results {
			result.Want(t, cli.ExitOK)
		}
		run("n0,n1,n2").Want(t, cli.ExitOK, "nothing was created")
		check.Equal(t, len(check.Must(os.ReadDir(dir))), 8)
	}
}
