package main

import (
	"fmt"
	"slices"
	"testing"
)

func TestWhatTheDiagramForbids(t *testing.T) {
	rows := readDiagram("text\n```text\napp   # the top\n  left right\n  core/ keys gone\napp/ pb shortener/tags\nstore\n```\nmore")
	got := check(rows, []pkg{
		{path: "app", imports: []string{"app/internal/left", "app/pb", "store"}},
		{path: "app/internal/left", imports: []string{"app", "app/internal/right", "app/pb"}},
		{path: "app/internal/right", imports: []string{"test/support/check"}},
		{path: "app/internal/new"},
		{path: "app/internal/core/keys", imports: []string{"app/pb", "app/shortener/tags"}},
		{path: "app/shortener/tags"},
		{path: "app/pb"},
		{path: "store", imports: []string{"app/pb"}},
		{path: "test/support/check", imports: []string{"app"}},
	})
	want := []string{
		"app/internal/left imports app, which is in a row above it",
		"app/internal/right imports test/support/check, which is only for tests",
		"app/internal/new is not in the diagram",
		"app/internal/core/keys imports app/shortener/tags, but the core must not depend on the shortener",
		"store imports app/pb, which is in a row above it",
		"app/internal/core/gone is in the diagram, but does not exist",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCrowdedFolder(t *testing.T) {
	var packages []pkg
	for i := range maxEntries {
		packages = append(packages, pkg{path: fmt.Sprintf("test/p%d/a", i)}, pkg{path: fmt.Sprintf("test/p%d/b", i)})
	}
	if got := check(nil, packages); got != nil {
		t.Errorf("got %q, want none", got)
	}
	got := check(nil, append(packages, pkg{path: "test/more"}))
	want := []string{"test holds more than 16 packages: group them"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
