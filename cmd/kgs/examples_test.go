package main

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestMain(m *testing.M) {
	if os.Getenv(clitest.AsKgs) != "" {
		os.Unsetenv(clitest.AsKgs) // not a setting of a node
		main()
	}
	os.Exit(m.Run())
}

// leaves returns all commands that are not groups.
func leaves(cmd *cobra.Command) (all []*cobra.Command) {
	if !cmd.HasSubCommands() {
		return []*cobra.Command{cmd}
	}
	for _, member := range cmd.Commands() {
		all = append(all, leaves(member)...)
	}
	return all
}

// notRun are commands whose examples do not end, need other machines, or contain values that are only known
// at run time.
var notRun = []string{
	"kgs domains retry", "kgs domains forget",
	"kgs webhooks create", "kgs webhooks get", "kgs webhooks update", "kgs webhooks test", "kgs webhooks pause",
	"kgs webhooks resume", "kgs webhooks rotate", "kgs webhooks discard-backlog", "kgs webhooks delete",
	"kgs serve", "kgs dev", "kgs cluster join", "kgs cluster remove", "kgs cluster readmit", "kgs snapshot cancel", "kgs cluster transfer-leader", "kgs cluster recover",
	"kgs cluster init", "kgs cluster compact", "kgs cluster replace", "kgs cluster rejoin", "kgs cluster resume", "kgs cluster check", "kgs cluster drill", "kgs token recover",
	"kgs codes verify", "kgs codes redeem", "kgs codes undo", "kgs codes revoke", "kgs codes update",
	"kgs token revoke", "kgs keys exclude", "kgs links import", "kgs links restore", "kgs links watch", "kgs snapshot restore", "kgs bench keys", "kgs bench create", "kgs bench batch", "kgs bench redirect", "kgs bench mixed",
}

// exampleShell runs examples in a directory with their files, against a node.
type exampleShell struct {
	t    *testing.T
	bash string
}

func newExampleShell(t *testing.T) exampleShell {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	url, dir := oneNode(t), t.TempDir()
	t.Setenv("KGS_ADDR", url)
	t.Setenv("HOME", dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Chdir(dir)
	if err := errors.Join(os.Symlink(self, "kgs"), os.MkdirAll(".config/fish/completions", 0o700)); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"mysql":    "#!/bin/sh\n",
		"psql":     "#!/bin/sh\n",
		"urls.txt": "https://go.dev/\nhttps://go.dev/doc/\n",
		"kgs.yaml": "node-id: n1\ndata-dir: data\ninitial-cluster: n1=127.0.0.1:9080\n",
	} {
		if err := os.WriteFile(name, []byte(content), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return exampleShell{t, bash}
}

// script runs a script, and returns its stdout.
func (s exampleShell) script(text string) string {
	s.t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(s.t.Context(), s.bash, "-e", "-o", "pipefail", "-c", text)
	cmd.Env, cmd.Stderr = append(os.Environ(), "GORACE=atexit_sleep_ms=0", clitest.AsKgs+"=1"), &stderr
	out, err := cmd.Output()
	if err != nil {
		s.t.Errorf("%s: %v\n%s%s", text, err, out, &stderr)
	}
	return string(out)
}

// calls returns the arguments that bash passes to each kgs in a line. It starts none of them.
func (s exampleShell) calls(line string) (all [][]string) {
	s.t.Helper()
	// It reads its input, or the program before it in a pipeline could get a broken pipe.
	const record = `exec 3>&1; kgs() { while read -r _; do :; done; printf '%s\0' "$@" >&3; echo >&3; }; `
	for call := range strings.Lines(s.script(record + line)) {
		all = append(all, strings.Split(strings.TrimSuffix(call, "\x00\n"), "\x00"))
	}
	if len(all) == 0 {
		s.t.Errorf("%s: does not call kgs", line)
	}
	return all
}

// parse checks only the commands in a line, with their flags and arguments.
func (s exampleShell) parse(line string) {
	s.t.Helper()
	for _, call := range s.calls(line) {
		cmd, args, err := newRoot().Find(call)
		if err == nil {
			err = cmd.ParseFlags(args)
		}
		if err == nil {
			err = cmd.ValidateArgs(cmd.Flags().Args())
		}
		if err != nil || !cmd.Runnable() {
			s.t.Errorf("%q: got %v, want cmd.Runnable() = true and no error", call, err)
		}
	}
}

// run runs a line. Starting a process costs more than most commands, so only lines that connect streams get one.
func (s exampleShell) run(line string) {
	s.t.Helper()
	line = strings.Replace(line, "kgs health", "kgs health --timeout 1m", 1) // its default does not outlast a stall
	if strings.ContainsAny(line, "<>|&") {
		s.script(line)
		return
	}
	for _, call := range s.calls(line) {
		if got := kgs.Run(s.t, "", call...); got.Code != cli.ExitOK {
			s.t.Errorf("%s: got %+v, want Code = %v", line, got, cli.ExitOK)
		}
	}
}

// TestExamples: every command has examples, and they work as printed, one after the other.
func TestExamples(t *testing.T) {
	shell := newExampleShell(t)
	root := newRoot()
	all := leaves(root)
	spaces := func(cmd *cobra.Command) bool { return cmd.Parent().Name() == "keyspace" }
	all = append(slices.DeleteFunc(slices.Clone(all), func(cmd *cobra.Command) bool { return !spaces(cmd) }), // other examples use their keys
		slices.DeleteFunc(all, spaces)...)
	if testing.Short() { // examples depend only on earlier ones
		all = all[:len(all)/5]
	}
	examples := root.Long[strings.Index(root.Long, "First steps:\n")+len("First steps:\n"):]
	for line := range strings.Lines(examples) {
		command, _, _ := strings.Cut(strings.TrimSpace(line), "    ")
		shell.parse(command)
	}
	for _, cmd := range all {
		if cmd.Example == "" {
			t.Errorf("%s has no example", cmd.CommandPath())
		}
		for line := range strings.Lines(cmd.Example) {
			if !strings.HasPrefix(line, "  ") || strings.HasPrefix(line, "   ") {
				t.Errorf("%s: not two spaces before %q", cmd.CommandPath(), line)
			}
			if len(strings.TrimRight(line, "\n")) > 100 {
				t.Errorf("%s: too long: %q", cmd.CommandPath(), line)
			}
			if slices.Contains(notRun, cmd.CommandPath()) || strings.Contains(line, "--watch") {
				shell.parse(line)
			} else {
				shell.run(line)
			}
		}
	}
}
