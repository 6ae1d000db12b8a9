package main

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestRecoverWarnsAboutKeys(t *testing.T) {
	dir := t.TempDir()
	kgs.Serve(t, clitest.ServeArgs(t, dir)).Stop()

	for _, flags := range []string{"", "--yes"} {
		args := append([]string{"cluster", "recover", "--data-dir", dir, "--floor", "default=56800235584"}, strings.Fields(flags)...)
		got := kgs.RunContext(t.Context(), "", args...)
		for _, want := range []string{`uses up the current length of key space "default"`, "keys of length 7", "repeat 'kgs keys exclude'"} {
			if got.Code != cli.ExitOK || !strings.Contains(got.Stdout, want) {
				t.Errorf("%q: got %+v, want %q", flags, got, want)
			}
		}
	}
}
