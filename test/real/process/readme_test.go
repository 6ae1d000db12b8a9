package process

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestReadme runs the commands in the README that lead from a clone to a cluster with TLS and tokens. Only
// the ports are replaced. There must be at most ten commands, and they must work.
func TestReadme(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile("(?s)with TLS and tokens.*?```sh\n(.*?)```").FindSubmatch(text)
	if found == nil {
		t.Fatal("README.md has no block of commands for a cluster with TLS and tokens")
	}
	block := strings.TrimSpace(string(found[1]))
	if n := strings.Count(block, "\n") + 1; n > 10 {
		t.Errorf("%d commands, want at most 10", n)
	}
	replaced := map[string]int{}
	free := ports.Free(t, 6)
	block = regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(block, func(address string) string {
		if replaced[address] == 0 {
			replaced[address], free = free[0], free[1:]
		}
		return fmt.Sprintf("127.0.0.1:%d", replaced[address])
	})

	dir := t.TempDir()
	makefile := fmt.Sprintf("build:\n\tmkdir bin && ln -s %s bin/kgs\n", proc.Binary(t)) // like the real Makefile, but with the existing binary
	if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte(makefile), 0o644); err != nil {
		t.Fatal(err)
	}
	const list = "for node in $(echo $KGS_ADDR | tr , ' '); do kgs links list --addr $node --timeout 1m; done"
	err = runShell(t, dir, "sh -e >said 2>&1 <<'END'\n"+block+"\n"+list+"\nEND")
	if output, _ := os.ReadFile(filepath.Join(dir, "said")); err != nil || strings.Count(string(output), "https://go.dev/") != 4 { // created once, and listed by three nodes
		t.Fatalf("%v\n%s\noutput:\n%s", err, block, output)
	}
}
