package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// UsageError returns an error that also names the help of the command.
func UsageError(cmd *cobra.Command, format string, args ...any) error {
	return fmt.Errorf("%s; see '%s'", display.OneLine(fmt.Errorf(format, args...)), helpPath(cmd))
}

// Args checks the number of arguments. Names in brackets are optional.
func Args(names ...string) cobra.PositionalArgs {
	least := 0
	for _, name := range names {
		if !strings.HasPrefix(name, "[") {
			least++
		}
	}

	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(names) == 0 && len(args) > 0:
			return UsageError(cmd, "unexpected %q", args[0])
		case len(args) < least || len(args) > len(names):
			return UsageError(cmd, "want %s, not %s", strings.Join(names, " "), display.Plural(len(args), "argument"))
		}
		return nil
	}
}

// RefuseEmpty returns a usage error if an argument is empty, or if one of the named flags is given with an empty value.
// An empty value usually comes from an unset variable in a script, as in --tag "$TAG". The command must then fail
// rather than fall back to a default.
func RefuseEmpty(cmd *cobra.Command, flags ...string) error {
	for _, name := range flags {
		flag := cmd.Flags().Lookup(name)
		if flag != nil && flag.Changed && strings.TrimSpace(settings.Text(flag)) == "" {
			return UsageError(cmd, "--%s is empty: give it a value, or leave it out", name)
		}
	}
	if at := slices.Index(cmd.Flags().Args(), ""); at >= 0 {
		return UsageError(cmd, "argument %d is empty", at+1)
	}
	return nil
}

// flagError returns a usage error for an invalid flag.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	var invalid *pflag.InvalidValueError
	switch {
	case errors.As(err, &unknown) && unknown.GetSpecifiedShortnames() == "":
		if like := settings.SimilarFlags(cmd.Flags(), unknown.GetSpecifiedName()); len(like) > 0 {
			return UsageError(cmd, "%v: did you mean --%s?", err, strings.Join(like, " or --"))
		}
	case errors.As(err, &unknown):
		if name, _, _ := strings.Cut(unknown.GetSpecifiedShortnames(), "="); cmd.Flags().Lookup(name) != nil { // a long flag with one dash, as in Consul
			return UsageError(cmd, "-%s: write --%[1]s, with two dashes", name)
		}
	case errors.As(err, &invalid):
		return UsageError(cmd, "--%s %s: %v", invalid.GetFlag().Name, settings.WithoutPassword(invalid.GetValue()), invalid.Unwrap())
	}

	return UsageError(cmd, "%v", err)
}

// NewGroup returns a command that only has subcommands.
func NewGroup(use, short string, members ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, RunE: runGroup}
	cmd.AddCommand(members...)
	return cmd
}

// runGroup runs a command that only has subcommands.
func runGroup(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) > 0:
		return unknownCommandError(cmd, args[0])
	case !cmd.HasParent():
		return cmd.Help()
	}
	return UsageError(cmd, "name a command: %s", strings.Join(commandNames(cmd), ", "))
}

func commandNames(cmd *cobra.Command) (names []string) {
	for _, member := range cmd.Commands() {
		names = append(names, member.Name())
	}
	return names
}

// CompleteFlag sets the completion of a flag.
func CompleteFlag(cmd *cobra.Command, name string, complete cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(name, complete); err != nil {
		panic(err) // the flag does not exist
	}
}

// CompleteFile completes an argument that names a file.
var CompleteFile = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
