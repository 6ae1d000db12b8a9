package shelltext

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestShellSplitsLineIntoSameWords(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	words := []string{"plain", "", "two words", "it's", `"a"`, "$HOME", "a;b", "*", "~", `a\b`, "`id`", "#1", "größe"}

	out, err := exec.Command("sh", "-c", `printf '%s\n' `+Join(words...)).Output()

	check.NoError(t, err)
	check.Equal(t, string(out), strings.Join(words, "\n")+"\n")
}

func TestFillDataDir(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)

	got := FillDataDir("run kgs cluster rejoin --data-dir DIR, and start it", "my data")

	check.Equal(t, got, "run kgs cluster rejoin --data-dir '"+filepath.Join(dir, "my data")+"', and start it")
}

func TestWordAvoidsSingleQuotes(t *testing.T) {
	for word, want := range map[string]string{
		"a:1,b:1": `a:1,b:1`,
		"":        `""`,
		"my file": `"my file"`,
		"it's":    `"it's"`,
		"$HOME":   `'$HOME'`,
		"now!":    `'now!'`,
	} {
		check.Equal(t, Word(word), want)
	}
}
