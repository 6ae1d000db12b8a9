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

// Every test that hazards.md, raft.md, older-releases.md or the list of raft's internals names must exist.
func TestHazardsHaveTheirTests(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		page, err := os.ReadFile("../../docs/testing/hazards.md")
		if err != nil {
			t.Fatal(err)
		}
		named := regexp.MustCompile("`((?:Test|Benchmark)\\w+)`").FindAllStringSubmatch(string(page), -1)
		if len(named) < 40 {
			t.Errorf("the page names only %d tests, want at least 40", len(named))
		}

		for _, path := range []string{"../../cluster/internal/network/raftnet/doc.go", "../../docs/raft.md", "../../docs/reference/older-releases.md"} {
			text := check.Must(os.ReadFile(path))
			named = append(named, regexp.MustCompile(`\b(Test\w+)`).FindAllStringSubmatch(string(text), -1)...)
		}

		there := map[string]bool{}
		function := regexp.MustCompile(`(?m)^func ((?:Test|Benchmark)\w+)\(`)
		err = filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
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
				t.Errorf("hazards.md, raft.md, older-releases.md or raftnet/doc.go names %s, which does not exist", name[1])
			}
		}
	})
}
