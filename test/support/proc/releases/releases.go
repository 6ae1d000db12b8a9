// Package releases reads the manual's table of releases, and names the files in which their data is frozen.
package releases

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A Release is a row of the table of releases in docs/upgrading.md.
type Release struct {
	Name    string // such as 0.1.0
	Number  int    // 1 for the first release
	Commit  string
	Backup  string // path of its frozen backup
	Cluster string // path of its frozen cluster
	Log     string // path of the frozen log of its command set
}

// row matches the name of a release, and its cells in the columns of commits and of command sets.
var row = regexp.MustCompile(`(?m)^\| *\[?(\d+\.\d+\.\d+)\S* *\| *([^|]*?) *\| *([^|]*?) *\|`)

// All returns the releases, oldest first. The coming release is not among them.
func All(tb testing.TB) []Release {
	tb.Helper()
	root := moduleRoot(tb)
	page := check.Must(os.ReadFile(filepath.Join(root, "docs/upgrading.md")))
	testdata := filepath.Join(root, "test/real/process/testdata")

	var all []Release
	for _, match := range slices.Backward(row.FindAllStringSubmatch(string(page), -1)) {
		name, commit, commandSet := match[1], match[2], match[3]
		if commit == "not yet released" {
			continue
		}
		all = append(all, Release{
			Name:    name,
			Number:  len(all) + 1,
			Commit:  commit,
			Backup:  filepath.Join(testdata, name+".backup"),
			Cluster: filepath.Join(testdata, name+".cluster.tar.zst"),
			Log:     filepath.Join(root, "fsm/testdata", "v"+commandSet+".drawn.entries"),
		})
	}

	if len(all) == 0 || all[0].Name != "0.1.0" {
		tb.Fatalf("the table of releases must end with 0.1.0; found %v", all)
	}
	return all
}

func moduleRoot(tb testing.TB) string {
	tb.Helper()
	for dir := check.Must(os.Getwd()); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	tb.Fatal("the test does not run inside a Go module")
	return ""
}
