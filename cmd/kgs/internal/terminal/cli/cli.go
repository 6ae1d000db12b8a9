// Package cli holds the conventions that all commands of kgs follow: the layout of the help, usage errors, exit
// codes, confirmation prompts, and the choice between a table and JSON. A command prints its data to stdout, and
// everything else to stderr. An error message takes one line.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// Exit codes.
const (
	ExitOK      = 0
	ExitLocal   = 1 // local error or usage error
	ExitServer  = 2 // the server refused the request or was unreachable
	ExitUnknown = 3 // a change may or may not have taken effect
)

// Setup applies the conventions to a root command that has all its subcommands.
func Setup(root *cobra.Command) *cobra.Command {
	root.SilenceErrors, root.SilenceUsage = true, true // Run prints errors
	root.Args = cobra.ArbitraryArgs                    // runGroup refuses them with a better error
	root.RunE = runGroup
	root.SetFlagErrorFunc(flagError)
	root.SetHelpCommand(newHelp())
	settings.SpellAll(root)
	return root
}

// Run runs the command that args name. It prints an error to stderr, and returns it for ExitCode.
// If the command has put a queue in front of its stderr, Run uses that queue, and flushes it.
func Run(ctx context.Context, root *cobra.Command, args []string, stdin io.Reader, stdout, stderr io.Writer) error {
	root.SetArgs(append([]string{}, args...)) // not nil, because cobra would use os.Args
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetUsageFunc(func(cmd *cobra.Command) error { return printUsage(cmd, display.TerminalOf(stdout)) })

	cmd, err := execute(context.WithValue(ctx, argsKey{}, args), root, args)
	if queue, ok := cmd.ErrOrStderr().(interface{ Flush() }); ok {
		defer queue.Flush()
	}
	if err == nil {
		return nil
	}

	text := display.OneLine(err)
	if lines, ok := errors.AsType[MultilineError](err); ok {
		text = string(lines)
	}
	text = settings.WithoutTokens(text)

	if logged, ok := errors.AsType[LoggedError](err); ok {
		logged.Log(cmd.ErrOrStderr(), text)
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s %s\n", display.TerminalOf(stderr).Paint(display.Bad, cmd.CommandPath()+":"), text)
	return err
}

type argsKey struct{}

// RawArgs returns the arguments of Run. After a wrong flag, cobra does not parse the later ones.
func RawArgs(cmd *cobra.Command) []string {
	args, _ := cmd.Context().Value(argsKey{}).([]string)
	return args
}

// A LoggedError belongs to a command whose stderr has a format of its own. Run passes the text of
// the error to Log, and does not print it.
type LoggedError interface {
	error
	Log(stderr io.Writer, text string)
}

// execute reports an unknown command before cobra reads the flags. Otherwise 'kgs backup --addr
// URL' would be an unknown flag, and 'kgs backup --help' would print the help of kgs.
func execute(ctx context.Context, root *cobra.Command, args []string) (*cobra.Command, error) {
	root.InitDefaultHelpCmd()
	cmd, left, _ := root.Find(args)
	if cmd.HasSubCommands() && len(left) > 0 {
		isFlag := strings.HasPrefix(left[0], "-")
		isCompletion := strings.HasPrefix(left[0], cobra.ShellCompRequestCmd) // cobra adds that command later
		if !isFlag && !isCompletion {
			return cmd, unknownCommandError(cmd, left[0])
		}
	}
	if err := checkGiven(cmd, left); err != nil {
		return cmd, err
	}
	return root.ExecuteContextC(ctx)
}

// ExitCode returns the exit code for the result of Run.
func ExitCode(err error) int {
	switch {
	case err == nil:
		return ExitOK
	case IsUnknown(err):
		return ExitUnknown
	case errors.As(err, new(serverError)):
		return ExitServer
	}
	return ExitLocal
}

// MultilineError is an error that keeps its line breaks, such as one that ends with a log.
type MultilineError string

func (e MultilineError) Error() string { return string(e) }

// Server marks an error as the server's, which means ExitServer.
func Server(err error) error { return serverError{err} }

type serverError struct{ error }

func (e serverError) Unwrap() error { return e.error }

// Unknown marks an error after which a change may or may not have taken effect. That means
// ExitUnknown, whatever else has failed.
func Unknown(err error) error { return unknownError{err} }

// IsUnknown reports whether Unknown has marked err.
func IsUnknown(err error) bool { return errors.As(err, new(unknownError)) }

type unknownError struct{ error }

func (e unknownError) Unwrap() error { return e.error }

// Local marks an error of a client command as one that does not come from the server.
// Local(nil) is nil.
func Local(err error) error {
	if err == nil {
		return nil
	}
	return localError{err}
}

// IsLocal reports whether Local has marked err.
func IsLocal(err error) bool { return errors.As(err, new(localError)) }

type localError struct{ error }

func (e localError) Unwrap() error { return e.error }
