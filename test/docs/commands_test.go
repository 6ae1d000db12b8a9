package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

var (
	shellBlock = regexp.MustCompile("(?ms)^ *```(sh|bash|zsh|shell|console)\n(.*?)^ *```")
	prompted   = regexp.MustCompile(`(?m)^ *\$ (?:.*\\\n)*.*`)

	// A shell passes the lines of a here-document on as they are.
	hereDocument = regexp.MustCompile(`(?ms)<<END$.*?^END$`)

	// The first three alternatives consume the text in which a # begins no comment.
	quoteOrComment = regexp.MustCompile(`\\.|'[^']*'|"(?:\\.|[^"\\])*"|(?:^|[\s;])(#.*)`)
)

// An interactive zsh, the default shell of macOS, has no comments: it passes # and the following
// words to the command. The examples of kgs --help are covered through docs/reference/commands.md.
func TestPastedCommandsHaveNoComments(t *testing.T) {
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == "node_modules" || entry.Name() == "bin" || entry.Name() == ".git"):
			return fs.SkipDir
		case filepath.Ext(path) != ".md":
			return nil
		}

		page, err := os.ReadFile(path)
		for _, comment := range shellComments(string(page)) {
			t.Errorf("%s: zsh takes %q for arguments; say it in the text", path, comment)
		}
		return err
	})
	check.NoError(t, err)
}

func TestShellComments(t *testing.T) {
	for page, want := range map[string]string{
		"```sh\nmake run  # it's quick\n```":              "# it's quick",
		"```sh\n# first\nmake\n```":                       "# first",
		"1. Run:\n   ```sh\n   echo 'a' #b\n   ```":       "#b",
		"```console\n$ kgs serve \\\n  --join a # b\n```": "# b",
		"```console\n$ curl a/metrics\n# HELP up\n```":    "",
		"```sh\necho ' # ' \" # \" \\# ui/#links\n```":    "",
		"```sh\ncat <<END\n#a: b\nEND\nmake # c\n```":     "# c",
		"```python\ntake()  # a key\n```\n# Heading":      "",
	} {
		if got := strings.Join(shellComments(page), "\n"); got != want {
			t.Errorf("shellComments(%q) = %q, want %q", page, got, want)
		}
	}
}

// shellComments returns the comments in the shell commands of a page.
func shellComments(page string) (comments []string) {
	for _, block := range shellBlock.FindAllStringSubmatch(page, -1) {
		language, commands := block[1], block[2]
		if language == "console" {
			commands = strings.Join(prompted.FindAllString(commands, -1), "\n")
		}

		commands = hereDocument.ReplaceAllString(commands, "")
		for _, found := range quoteOrComment.FindAllStringSubmatch(commands, -1) {
			if found[1] != "" {
				comments = append(comments, found[1])
			}
		}
	}
	return comments
}
