package main

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestOldCommandSetsStayInTheStateMachine(t *testing.T) {
	using := func(code string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte("package p\nimport \"" + module + "fsm/cmdset\"\nvar _ = " + code)}
	}
	root := fstest.MapFS{
		setsFile:                {Data: []byte("package cmdset\nconst (First = 1; Oldest = 19; Newest = 20; Early = 2; Last = 19; Coming = 20)")},
		"fsm/apply.go":          using("cmdset.Early"),
		"test/refmodel/keys.go": using("cmdset.Early"),
		"cluster/allowed.go":    using("cmdset.First + cmdset.Oldest + cmdset.Newest + cmdset.Coming + cmdset.Of(nil)"),
		"cluster/text.go":       using(`"cmdset.Early" // cmdset.Early`),
		"cluster/node.go":       using("cmdset.Last"),
		"cmd/main_test.go":      using("cmdset.Early"),
	}

	got, err := findReplayNames(root)
	want := []string{
		"cluster/node.go uses cmdset.Last, which is in force on every node that serves: delete the check",
		"cmd/main_test.go uses cmdset.Early, which is in force on every node that serves: delete the check",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
