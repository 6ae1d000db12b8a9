package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Exit codes.
const (
	exitDone   = 0
	exitLocal  = 1 // local error or usage error
	exitServer = 2 // the server refused the request or was unreachable

	exitAgain = -1 // not an exit code: the program should restart
)

// serverError is an error with exit code 2.
type serverError struct{ err error }

func (e serverError) Error() string { return e.err.Error() }
func (e serverError) Unwrap() error { return e.err }

// run runs the program. It prints an error as one line on stderr.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	root := newRoot(terminalOf(stdout))
	root.SetArgs(append([]string{}, args...)) // not nil, because cobra would use os.Args
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitDone
	}
	text := oneLine(err)
	if withLog := (devError{}); errors.As(err, &withLog) {
		text = withLog.text
	}
	fmt.Fprintf(stderr, "%s %s\n", terminalOf(stderr).paint(bad, cmd.CommandPath()+":"), text)
	switch {
	case errors.As(err, new(startAgainError)):
		return exitAgain
	case errors.As(err, new(serverError)):
		return exitServer
	}
	return exitLocal
}

// oneLine returns the text of an error in one line. Joined errors have several.
func oneLine(err error) string {
	lines := strings.FieldsFunc(err.Error(), func(r rune) bool { return r == '\n' || r == '\r' })
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return strings.Join(lines, "; ")
}

// flagError returns a usageError for an invalid flag.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	var invalid *pflag.InvalidValueError
	switch {
	case errors.As(err, &unknown) && unknown.GetSpecifiedShortnames() == "":
		if like := similarFlags(cmd.Flags(), unknown.GetSpecifiedName()); len(like) > 0 {
			return usageError(cmd, "%v: did you mean --%s?", err, strings.Join(like, " or --"))
		}
	case errors.As(err, &unknown):
		if name, _, _ := strings.Cut(unknown.GetSpecifiedShortnames(), "="); cmd.Flags().Lookup(name) != nil { // a long flag with one dash, as in Consul
			return usageError(cmd, "-%s: write --%[1]s, with two dashes", name)
		}
	case errors.As(err, &invalid):
		return usageError(cmd, "--%s %s: %v", invalid.GetFlag().Name, invalid.GetValue(), invalid.Unwrap())
	}
	return usageError(cmd, "%v", err)
}

// similarFlags returns the flags that start with name or differ from it in at most two characters.
func similarFlags(flags *pflag.FlagSet, name string) []string {
	names := &cobra.Command{SuggestionsMinimumDistance: 2} // cobra only suggests commands
	flags.VisitAll(func(flag *pflag.Flag) {
		names.AddCommand(&cobra.Command{Use: flag.Name, Run: func(*cobra.Command, []string) {}})
	})
	return names.SuggestionsFor(name)
}

// usageError returns an error that also names the help of the command.
func usageError(cmd *cobra.Command, format string, args ...any) error {
	return fmt.Errorf("%s; see '%s'", oneLine(fmt.Errorf(format, args...)), helpPath(cmd))
}

func plural(n int, one string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %ss", n, one)
}

// wantArgs checks the number of arguments. Names in brackets are optional, and one that ends in ... can be
// repeated.
func wantArgs(names ...string) cobra.PositionalArgs {
	least, repeated := 0, len(names) > 0 && strings.HasSuffix(names[len(names)-1], "...")
	for _, name := range names {
		if !strings.HasPrefix(name, "[") {
			least++
		}
	}
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(names) == 0 && len(args) > 0:
			return usageError(cmd, "unexpected %q", args[0])
		case len(args) < least || len(args) > len(names) && !repeated:
			return usageError(cmd, "want %s, not %s", strings.Join(names, " "), plural(len(args), "argument"))
		}
		return nil
	}
}
