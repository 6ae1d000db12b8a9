package store

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestUsersDoNotCompilePebblesTypes(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles a package")
	}
	path, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", "../fsm").Output()
	check.NoError(t, err)
	compiled, err := os.ReadFile(strings.TrimSpace(string(path)))
	check.NoError(t, err)
	if bytes.Contains(compiled, []byte("pebble/v2/internal/manifest.(*")) {
		t.Error("a field or method of the store names one of Pebble's large types: use the interfaces in handles.go")
	}
}
