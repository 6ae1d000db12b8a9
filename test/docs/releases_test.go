package docs

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The program, the clients and the chart are built by different tools, so each has its own copy of
// the number. The table of releases is the original.
func TestFilesFollowTheTableOfReleases(t *testing.T) {
	text := func(name string) string { return string(check.Must(os.ReadFile("../../" + name))) }

	firstRows := regexp.MustCompile(`\| (\S+) \| not yet released .*\n\| \S+ \| (\w+) \|`)
	match := firstRows.FindStringSubmatch(text("docs/upgrading.md"))
	if match == nil {
		t.Fatal("the table in docs/upgrading.md must start with the coming release, and then the newest")
	}
	coming, newestCommit := match[1], match[2]

	for name, want := range map[string]string{
		"cmd/kgs/version.go":                   `comingRelease = "` + coming + `"`,
		"deploy/release/version.go":            `comingRelease = "` + coming + `"`,
		"deploy/chart/Chart.yaml":              "version: " + coming + "-dev",
		"docs/install.md":                      coming + "-dev+",
		"httpapi/python/pyproject.toml":        `version = "` + coming + `.dev0"`,
		"httpapi/typescript/package.json":      `"version": "` + coming + `-dev"`,
		"httpapi/typescript/package-lock.json": `"version": "` + coming + `-dev"`,
		"httpapi/typescript/README.md":         "kgs-client-" + coming + "-dev.tgz",
		"test/real/vm/files_test.go":           `released = "` + newestCommit + `"`,
	} {
		if !strings.Contains(text(name), want) {
			t.Errorf("%s lacks %s", name, want)
		}
	}
}
