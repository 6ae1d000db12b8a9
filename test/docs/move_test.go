package docs

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"
)

// The log's files are written in place, so an earlier copy can have the same size and time.
func TestMovingANodeCopiesFilesThatLookUnchanged(t *testing.T) {
	if _, err := exec.LookPath("rsync"); err != nil {
		t.Skip(err)
	}
	page, err := os.ReadFile("../../docs/operations.md")
	dir, now := t.TempDir(), time.Now()
	for _, side := range []string{"from", "to"} {
		file := filepath.Join(dir, side, "log")
		err = errors.Join(err, os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(side[:1]), 0o600), os.Chtimes(file, now, now))
	}
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`rsync( -[a-z-]+)+`).FindString(string(page))
	shell := exec.CommandContext(t.Context(), "sh", "-c", command+" from/ to/ && diff -r from to")
	shell.Dir = dir
	if out, err := shell.CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", command, err, out)
	}
}
