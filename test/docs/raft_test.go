package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Every test that raft.md or the list of raft's internals names must exist.
func TestRaftsRulesHaveTheirTests(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var named [][]string
		for _, path := range []string{"../../cluster/internal/network/raftnet/doc.go", "../../docs/raft.md"} {
			text := check.Must(os.ReadFile(path))
			named = append(named, regexp.MustCompile(`\b(Test\w+)`).FindAllStringSubmatch(string(text), -1)...)
		}
		check.Greater(t, len(named), 40)

		there := map[string]bool{}
		function := regexp.MustCompile(`(?m)^func ((?:Test|Benchmark)\w+)\(`)
		err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			for _, f := range function.FindAllStringSubmatch(string(text), -1) {
				there[f[1]] = true
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range named {
			if !there[name[1]] {
				t.Errorf("raft.md or raftnet/doc.go names %s, which does not exist", name[1])
			}
		}
	})
}
