package docs

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

var (
	codeBlock   = regexp.MustCompile("(?ms)^```.*?^```")
	link        = regexp.MustCompile(`\]\(([^):\s]+)\)`) // without a scheme
	heading     = regexp.MustCompile(`(?m)^#+ (.+)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
)

// pagePath matches the two ways in which a message, an alert or a comment names a page: by the
// repository's URL, or by a path from its root.
var pagePath = regexp.MustCompile(`(?:kgs-cluster/kgs|\}\})/blob/main/([\w/.-]*\w(?:#[\w-]+)?)|` +
	`(?:^|[^\w/-])(docs/[\w/-]+\.md(?:#[\w-]+)?)`)

// Every link in a Markdown file leads to a file, and to a heading if it names one.
func TestLinksLeadSomewhere(t *testing.T) {
	for _, page := range repositoryFiles(t) {
		if filepath.Ext(page) != ".md" {
			continue
		}

		for _, found := range link.FindAllStringSubmatch(prose(t, page), -1) {
			target := filepath.Join(filepath.Dir(page), found[1])
			if strings.HasPrefix(found[1], "#") {
				target = page + found[1]
			}
			if !targetExists(t, target) {
				t.Errorf("%s links to %s, which does not exist", page, found[1])
			}
		}
	}
}

// Messages, help texts, alerts, packages and comments name only pages and headings that exist.
func TestNamedPagesExist(t *testing.T) {
	checked := 0
	for _, file := range repositoryFiles(t) {
		for line := range strings.Lines(string(check.Must(os.ReadFile(file)))) {
			if !strings.Contains(line, "docs/") && !strings.Contains(line, "/blob/") {
				continue // the regular expression is slow
			}

			for _, found := range pagePath.FindAllStringSubmatch(line, -1) {
				checked++
				target := cmp.Or(found[1], found[2])
				if !targetExists(t, "../../"+target) {
					t.Errorf("%s names %s, which does not exist", file, target)
				}
			}
		}
	}

	if checked < 50 {
		t.Errorf("found %d names of pages, want at least 50", checked)
	}
}

// The chart's messages append a heading to the address of its guide.
func TestChartNamesHeadingsOfItsGuide(t *testing.T) {
	appended := regexp.MustCompile(`(?:\}\}|%s|\]s)(#[\w-]+)`)

	checked := 0
	for _, file := range check.Must(filepath.Glob("../../deploy/chart/templates/*")) {
		for _, found := range appended.FindAllStringSubmatch(string(check.Must(os.ReadFile(file))), -1) {
			checked++
			if !targetExists(t, "../../docs/guides/kubernetes.md"+found[1]) {
				t.Errorf("%s names the heading %s, which does not exist", file, found[1])
			}
		}
	}
	check.NotEqual(t, checked, 0)
}

// repositoryFiles returns all files, except test data and what tools have built or downloaded.
func repositoryFiles(t *testing.T) (files []string) {
	skipped := []string{".git", ".venv", "bin", "node_modules", "testdata"}
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skipped, entry.Name()):
			return fs.SkipDir
		case entry.Type().IsRegular() && filepath.Ext(path) != ".test" && entry.Name() != "kgs":
			files = append(files, path)
		}
		return nil
	})
	check.NoError(t, err)
	return files
}

// targetExists reports whether FILE or FILE#HEADING exists.
func targetExists(t *testing.T, target string) bool {
	file, anchor, _ := strings.Cut(target, "#")
	if _, err := os.Stat(file); err != nil {
		return false
	}
	return anchor == "" || slices.Contains(anchors(t, file), anchor)
}

// prose returns a page without its code blocks.
func prose(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return codeBlock.ReplaceAllString(string(text), "")
}

// anchors returns the names that GitHub gives to the headings of a page.
func anchors(t *testing.T, path string) (names []string) {
	for _, found := range heading.FindAllStringSubmatch(prose(t, path), -1) {
		names = append(names, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-"))
	}
	return names
}
