package store

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestUsersDoNotCompilePebblesTypes(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles a package")
	}
	path, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", "../fsm").Output()
	check(t, err)
	compiled, err := os.ReadFile(strings.TrimSpace(string(path)))
	check(t, err)
	if bytes.Contains(compiled, []byte("pebble/v2/internal/manifest.(*")) {
		t.Error("a field or method of the store names one of Pebble's large types: use the interfaces in handles.go")
	}
}
