package ui

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The page must not contain what its policy forbids, or refer to missing files.
func TestFilesOfThePage(t *testing.T) {
	html := string(allAssets()[mainPage].data) + string(allAssets()[docsPage].data)
	for _, refused := range []string{"<style", " style=", " onclick=", "javascript:", `src="http`, `href="http`, `="//`} {
		if strings.Contains(html, refused) {
			t.Errorf("the page has %q", refused)
		}
	}
	for _, script := range regexp.MustCompile(`(?s)<script[^>]*>(.*?)</script>`).FindAllStringSubmatch(html, -1) {
		if script[1] != "" {
			t.Errorf(`a script within the page: got %q, want ""`, script[1])
		}
	}
	refers := regexp.MustCompile(`(?:<script[^>]* src=|<link[^>]* href=|(?m:^import [^"]*)|url\()"(?:\./|ui/)?([^"]+)"`)
	static := os.DirFS("static")
	files, err := fs.Glob(static, "*")
	if err != nil || len(files) < 5 {
		t.Fatalf("got %q, %v; want at least 5 files and no error", files, err)
	}
	used := map[string]bool{"index.html": true, "docs.html": true}
	for _, file := range files {
		text, err := fs.ReadFile(static, file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range refers.FindAllStringSubmatch(string(text), -1) {
			used[found[1]] = true
			if allAssets()[found[1]].contentType == "" {
				t.Errorf("%s refers to %s, which is not served or has no content type", file, found[1])
			}
		}
	}
	for _, file := range files {
		if !used[file] {
			t.Errorf("nothing refers to %s", file)
		}
	}
}

// The menu of /docs has the sections of the web page, except the one that exists only with --auth on.
func TestDocsHasTheMenuOfTheWebPage(t *testing.T) {
	sections := func(page Asset) (names []string) {
		menus := regexp.MustCompile(`(?s)<nav [^>]*aria-label="(Sections|Cluster)".*?</nav>`)
		menu := strings.Join(menus.FindAllString(string(page.data), -1), "")
		for _, link := range regexp.MustCompile(`<a href="(?:ui/)?#(\w+)"([^>]*)>`).FindAllStringSubmatch(menu, -1) {
			if !strings.Contains(link[2], "data-auth") {
				names = append(names, link[1])
			}
		}
		return names
	}
	if got, want := sections(allAssets()[docsPage]), sections(allAssets()[mainPage]); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the menu of /docs has %v, want %v", got, want)
	}
}
