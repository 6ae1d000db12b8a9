package main

import (
	"slices"
	"testing"
)

func TestWhatTheDiagramForbids(t *testing.T) {
	rows := readDiagram("text\n```text\napp   # the top\n  left right\n  ./pb gone\nstore\n```\nmore")
	got := check(rows, []pkg{
		{path: "app", files: maxFiles, imports: []string{"app/internal/left", "app/pb", "store"}},
		{path: "app/internal/left", imports: []string{"app", "app/internal/right", "app/pb"}},
		{path: "app/internal/right", imports: []string{"test/check"}},
		{path: "app/internal/new"},
		{path: "app/pb"},
		{path: "store", imports: []string{"app/pb"}},
		{path: "test/check", files: maxFiles + 1, imports: []string{"app"}},
	})
	want := []string{
		"app/internal/left imports app, which is not in a row below it",
		"app/internal/left imports app/internal/right, which is not in a row below it",
		"app/internal/right imports test/check, which is only for tests",
		"app/internal/new is not in the diagram",
		"store imports app/pb, which is not in a row below it",
		"test/check has 41 source files, more than 40: split it",
		"app/internal/gone is in the diagram, but does not exist",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
