package main

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// message is a string in the source of kgs.
type message struct{ place, text string }

// productMessages returns the strings of the product, except for the help of the commands.
func productMessages(t *testing.T) (messages []message) {
	files := token.NewFileSet()
	visit := func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.CompositeLit:
			if name, ok := node.Type.(*ast.SelectorExpr); ok && name.Sel.Name == "Command" {
				for _, field := range node.Elts {
					removeHelp(field.(*ast.KeyValueExpr))
				}
			}
		case *ast.BasicLit, *ast.BinaryExpr:
			if text := stringOf(node.(ast.Expr)); strings.Contains(text, "kgs ") {
				messages = append(messages, message{files.Position(node.Pos()).String(), text})
				return false
			}
		}
		return true
	}

	for _, folder := range []string{"cluster", "cmd", "fsm", "httpapi", "internal", "store"} {
		check.NoError(t, filepath.WalkDir("../../"+folder, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.Name() == "node_modules":
				return fs.SkipDir
			case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
				return nil
			}

			file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
			if err == nil {
				ast.Inspect(file, visit)
			}
			return err
		}))
	}
	return messages
}

// removeHelp empties a field of a cobra.Command if it holds help. TestExamples runs the examples.
func removeHelp(field *ast.KeyValueExpr) {
	if slices.Contains([]string{"Use", "Short", "Long", "Example"}, fmt.Sprint(field.Key)) {
		field.Value = ast.NewIdent("help")
	}
}

// stringOf returns the value of a string literal or of a sum. Any other operand becomes %s.
func stringOf(expr ast.Expr) string {
	if sum, ok := expr.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return stringOf(sum.X) + stringOf(sum.Y)
	}
	if literal, ok := expr.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, _ := strconv.Unquote(literal.Value)
		return text
	}
	return "%s"
}

var (
	// commandInText matches from "kgs" to the next punctuation. Without quotes, that may include
	// words of the sentence.
	commandInText = regexp.MustCompile("(?:^|(?i:(run|repaired by) )|[ (])(['`\"]?)(kgs(?: [^\\s,;'`\"()>]*[^\\s,;.:'`\"()>])+)")
	// requiredFlag matches a flag in the usage line of a command that is not in brackets.
	requiredFlag = regexp.MustCompile(` (--[a-z-]+) [A-Z]`)
)

// checkCommand returns why words do not begin with a valid command. isAdvice means that the user is
// to run it, so it must be complete. Otherwise the text may only name it.
func checkCommand(root *cobra.Command, words []string, isQuoted, isAdvice bool) error {
	if words[0] == "help" {
		words, isAdvice = words[1:], false
	}

	cmd, rest, _ := root.Find(words)
	if cmd.HasSubCommands() {
		if isQuoted && len(rest) > 0 && !strings.HasPrefix(rest[0], "%") {
			return fmt.Errorf("%s has no command %s", cmd.CommandPath(), rest[0])
		}
		return nil // a group, or a sentence about kgs
	}

	cmd.InitDefaultHelpFlag() // also adds the flags of the group
	var args []string
	for i := 0; i < len(rest); i++ {
		name, isFlag := strings.CutPrefix(rest[i], "--")
		name, _, hasValue := strings.Cut(name, "=")
		switch flag := cmd.Flags().Lookup(name); {
		case !isFlag || name == "":
			args = append(args, rest[i])
		case flag == nil:
			return fmt.Errorf("%s has no flag --%s", cmd.CommandPath(), name)
		case flag.NoOptDefVal == "" && !hasValue:
			i++
		}
		if flag := cmd.Flags().Lookup(name); isFlag && flag != nil {
			_ = cmd.Flags().Set(name, "true") // which arguments are valid may depend on it
		}
	}

	// A value such as %s may be a flag, as from shelltext.DataDirFlag.
	mayHaveFlag := len(args) > 0 && strings.HasPrefix(args[0], "%") && cmd.ValidateArgs(args[:1]) != nil
	if !isAdvice || mayHaveFlag {
		return nil
	}

	required, _, _ := strings.Cut(cmd.Use, "[")
	for _, found := range requiredFlag.FindAllStringSubmatch(required, -1) {
		if !slices.Contains(rest, found[1]) {
			return fmt.Errorf("it lacks %s", found[1])
		}
	}
	for !isQuoted && len(args) > 0 && cmd.ValidateArgs(args) != nil {
		args = args[:len(args)-1] // the sentence goes on
	}
	return cmd.ValidateArgs(args)
}

// TestCommandsInMessages: each command that a message names exists with its flags, and is complete
// if the message says to run it. It stays the same wherever the settings of a node come from.
func TestCommandsInMessages(t *testing.T) {
	serve, _, _ := newRoot().Find([]string{"serve"})
	variables, file := settings.Sources{}, settings.Sources{}
	serve.Flags().VisitAll(func(flag *pflag.Flag) {
		variables[flag.Name] = "env " + settings.EnvName(flag.Name)
		file[flag.Name] = "file kgs.yaml:1"
	})

	commands := 0
	for _, m := range productMessages(t) {
		for _, found := range commandInText.FindAllStringSubmatch(m.text, -1) {
			command, isQuoted := found[3], found[2] != ""
			isAdvice := found[1] != ""
			commands++

			if err := checkCommand(newRoot(), strings.Fields(command)[1:], isQuoted, isAdvice); err != nil {
				t.Errorf("%s: %q: %v", m.place, command, err)
			}
			for _, from := range []settings.Sources{variables, file} {
				if explained := from.Explain(errors.New(m.text)).Error(); !strings.Contains(explained, command) {
					t.Errorf("%s: %q is garbled in %q", m.place, command, explained)
				}
			}
		}
	}
	if commands < 100 {
		t.Errorf("found only %d commands, so the search is broken", commands)
	}
}

// giveDataDir has a function for each source of settings. It returns the arguments that the node needs.
var giveDataDir = map[string]func(t *testing.T, dir string) []string{
	"flag": func(_ *testing.T, dir string) []string { return []string{"--data-dir", dir} },
	"variable": func(t *testing.T, dir string) []string {
		t.Setenv("KGS_DATA_DIR", dir)
		return nil
	},
	"file": func(t *testing.T, dir string) []string {
		return []string{"--config", clitest.WriteFile(t, "data-dir: "+strconv.Quote(dir))}
	},
}

// TestRepairCommandsRunAsPrinted: a shell in another directory runs the command with which a node exits.
func TestRepairCommandsRunAsPrinted(t *testing.T) {
	shell := newExampleShell(t)
	const dir = "kim's data" // relative, and in need of quotes

	// runAdvice runs the command between two texts of a message.
	runAdvice := func(t *testing.T, message, before, after string) {
		t.Helper()
		_, command, _ := strings.Cut(message, before)
		command, _, isFound := strings.Cut(command, after)
		if !isFound {
			t.Fatalf("no command between %q and %q in %q", before, after, message)
		}
		exampleShell{t, shell.bash}.script("cd / && " + command)
	}

	for source, give := range giveDataDir {
		t.Run(source, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), check.Patience)
			defer cancel()

			t.Chdir(t.TempDir())
			firstArgs := clitest.ServeArgs(t, "n1")
			first := kgs.Serve(t, firstArgs)
			first.AwaitNewestCommands()

			// A removed node gets its advice from a peer.
			httpAddr, seed := ports.Reserve(t), firstArgs[slices.Index(firstArgs, "--cluster-addr")+1]
			args := append([]string{
				"serve", "--node-id", "n2", "--http-addr", httpAddr, "--cluster-addr", ports.Reserve(t), "--join", seed, "--non-voter",
			}, give(t, dir)...)
			exit := make(chan clitest.Result, 1)
			go func() { exit <- kgs.RunContext(ctx, "", args...) }()
			check.AwaitTrue(t, "n2 is ready", func() bool { return kgs.Run(t, "", "health", "--addr", httpAddr).Code == cli.ExitOK })

			check.Equal(t, kgs.Run(t, "", "cluster", "remove", "n2", "--addr", first.URL).Code, cli.ExitOK)
			_, removed, _ := strings.Cut((<-exit).Stderr, "kgs serve: ")
			runAdvice(t, removed, "run ", ", and start")

			// A node with missing files gets its advice from a package that knows neither id nor directory.
			first.Stop()
			check.NoError(t, os.RemoveAll(dir))
			check.NoError(t, os.Rename("n1", dir))
			check.NoError(t, os.Remove(filepath.Join(dir, "node.json")))
			check.NoError(t, os.Remove(filepath.Join(dir, "history.json")))
			at := slices.Index(firstArgs, "--data-dir")
			damaged := kgs.RunContext(ctx, "", append(slices.Delete(firstArgs, at, at+2), give(t, dir)...)...).Want(t, cli.ExitLocal).Stderr

			check.Contains(t, damaged, "run kgs cluster replace n1,")
			runAdvice(t, damaged, "repaired by ", "; for any")
		})
	}
}

// TestClientCommandsRunAsPrinted: KGS_ADDR names another cluster, so a printed command needs the
// flags of the command that has printed it.
func TestClientCommandsRunAsPrinted(t *testing.T) {
	shell := newExampleShell(t)
	t.Setenv("KGS_TOKEN", "")

	created := kgs.Run(t, "", "tls", "init", "--dir", "my tls", "--nodes", "n1", "--hosts", "127.0.0.1").Want(t, cli.ExitOK)
	check.Contains(t, created.Stdout, `kgs cluster status --ca "my tls/ca.crt" --addr`)
	shell.script("kgs token generate >'my token'")

	args := clitest.ServeArgs(t, "n1", "--auth", "on", "--admin-token-file", "my token",
		"--tls-cert", "my tls/n1.crt", "--tls-key", "my tls/n1.key", "--tls-ca", "my tls/ca.crt")
	kgs.Start(t, args)
	flags := []string{"--addr", args[slices.Index(args, "--http-addr")+1], "--ca", "my tls/ca.crt", "--token-file", "my token"}
	run := func(stdin, command string) clitest.Result {
		return kgs.Run(t, stdin, slices.Insert(strings.Fields(command), 2, flags...)...)
	}
	check.AwaitTrue(t, "the node accepts the token", func() bool { return run("", "cluster status --check").Code == cli.ExitOK })

	// Without the CA, the advice is that for a command, and not that for a Go program.
	untrusted := kgs.Run(t, "", "keys", "take", "--addr", "https://"+flags[1]).Want(t, cli.ExitServer, "--ca")
	check.Equal(t, strings.Contains(untrusted.Stderr, "Config.TLS"), false)

	// paste runs the command between two texts of a message.
	paste := func(message, before, after string) {
		t.Helper()
		check.Contains(t, message, before+"kgs ")
		_, command, _ := strings.Cut(message, before+"kgs ")
		command, _, _ = strings.Cut(command, after)
		shell.script("kgs " + command)
	}

	// A note, about a name that looks like a flag.
	run("", "keyspace create --alphabet crockford32 --length 12 --redeemable --restricted=false -- -gift").Want(t, cli.ExitOK)
	paste(run("", "keyspace create --alphabet crockford32 --length 12 --redeemable -- -gift").Want(t, cli.ExitOK).Stderr, "run '", "'")
	check.Contains(t, run("", "keyspace stats --json -- -gift").Want(t, cli.ExitOK).Stdout, `"restricted":true`)

	// A warning in the status.
	check.Equal(t, run("", "keyspace create --alphabet 0123456789 --length 6 --standalone --floor 990000 tiny").Code, cli.ExitOK)
	paste(run("", "cluster status").Want(t, cli.ExitOK).Stdout, "\n    ", "\n")
	check.Contains(t, run("", "keyspace stats tiny --json").Want(t, cli.ExitOK).Stdout, `"grows":true`)

	// A monitor's warning, which the admin pastes into a shell with the admin's token.
	shell.script("kgs token generate >monitor.token")
	run("", "token create --role read --from-file monitor.token").Want(t, cli.ExitOK)
	run("", "keyspace update tiny --grow=false").Want(t, cli.ExitOK)
	mailed := run("", "cluster status --token-file monitor.token").Want(t, cli.ExitOK).Stdout
	t.Setenv("KGS_TOKEN_FILE", "my token")
	paste(mailed, "\n    ", "\n")
	check.Contains(t, run("", "keyspace stats tiny --json").Want(t, cli.ExitOK).Stdout, `"grows":true`)

	// A refusal of the node.
	refused := run("", "cluster join --non-voter n1 "+args[slices.Index(args, "--cluster-addr")+1])
	refused.Want(t, cli.ExitServer)
	check.Contains(t, refused.Stderr, `run kgs cluster replace n1 --addr https://`+flags[1]+` --ca "my tls/ca.crt" --token-file "my token", and`)
}
