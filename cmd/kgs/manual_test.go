package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// TestManual: each command has a man page. With KGS_SHARE=DIR, the test writes the pages and the completions of
// the shells there, for the packages. In the program itself, their generator would only take space.
func TestManual(t *testing.T) {
	dir := os.Getenv("KGS_SHARE")
	if dir == "" {
		dir = t.TempDir()
	}
	root := newRoot()
	for path, write := range map[string]func(io.Writer) error{
		"bash-completion/completions/kgs":    func(w io.Writer) error { return root.GenBashCompletionV2(w, true) },
		"zsh/site-functions/_kgs":            root.GenZshCompletion,
		"fish/vendor_completions.d/kgs.fish": func(w io.Writer) error { return root.GenFishCompletion(w, true) },
	} {
		var script bytes.Buffer
		if err := write(&script); err != nil {
			t.Fatal(err)
		}
		writeShared(t, filepath.Join(dir, path), script.Bytes())
	}
	listCommands(root)
	pages := filepath.Join(dir, "man/man1")
	if err := os.MkdirAll(pages, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := doc.GenManTree(root, &doc.GenManHeader{Source: "kgs", Manual: "kgs"}, pages); err != nil {
		t.Fatal(err)
	}
	for page, want := range map[string][]string{
		"kgs.1":              {"kgs issues", "Create, show"},
		"kgs-links-create.1": {"kgs links create", "ttl"},
	} {
		text, err := os.ReadFile(filepath.Join(pages, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, words := range want {
			if !strings.Contains(strings.ReplaceAll(string(text), `\-`, "-"), words) {
				t.Errorf("%s does not contain %q", page, words)
			}
		}
	}
}

func writeShared(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
}

// listCommands adds the list of subcommands to the descriptions, as the help shows them. Man pages only name them.
func listCommands(cmd *cobra.Command) {
	cmd.DisableAutoGenTag = true // else the pages would contain the date
	if !cmd.HasSubCommands() {
		return
	}
	if cmd.Long == "" {
		cmd.Long = cmd.Short + "."
	}
	cmd.Long += "\n\nCommands:\n"
	for _, member := range cmd.Commands() {
		cmd.Long += fmt.Sprintf("  %-*s  %s\n", member.NamePadding(), member.Name(), member.Short)
		listCommands(member)
	}
}
