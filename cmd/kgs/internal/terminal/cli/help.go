package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// The help lists commands in the order in which people need them.
func init() { cobra.EnableCommandSorting = false }

// newHelp is cobra's help command, except that an unknown topic is an error.
func newHelp() *cobra.Command {
	return &cobra.Command{
		Use:     "help [COMMAND]",
		Short:   "Help about a command",
		Example: `  kgs help links create`,
		RunE: func(cmd *cobra.Command, args []string) error {
			topic, left, err := cmd.Root().Find(args)
			if err == nil && len(left) > 0 {
				err = unknownCommandError(topic, left[0])
			}
			if err != nil {
				return err
			}
			topic.InitDefaultHelpFlag()
			return topic.Help()
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, _ string) (names []cobra.Completion, _ cobra.ShellCompDirective) {
			topic, left, err := cmd.Root().Find(args)
			if err == nil && len(left) == 0 {
				for _, member := range topic.Commands() {
					names = append(names, cobra.CompletionWithDesc(member.Name(), member.Short))
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
	}
}

// printUsage prints the part of the help after the description.
func printUsage(cmd *cobra.Command, out display.Terminal) error {
	w := cmd.OutOrStdout()
	section := func(title, text string) {
		text = strings.Trim(text, "\n")
		if text != "" {
			fmt.Fprintf(w, "\n%s\n%s\n", out.Paint(display.Bold, title+":"), text)
		}
	}

	line := "  " + cmd.CommandPath() + " COMMAND"
	if !cmd.HasSubCommands() {
		line = "  " + cmd.UseLine()
	}

	fmt.Fprintf(w, "%s\n%s\n", out.Paint(display.Bold, "Usage:"), line)
	if len(cmd.Aliases) > 0 {
		section("Aliases", "  "+strings.Join(cmd.Aliases, ", "))
	}
	section("Examples", cmd.Example)
	for _, part := range append(cmd.Groups(), &cobra.Group{Title: "Commands"}) {
		var lines strings.Builder
		for _, member := range cmd.Commands() {
			if member.GroupID == part.ID {
				fmt.Fprintf(&lines, "  %-*s  %s\n", member.NamePadding(), member.Name(), member.Short)
			}
		}
		section(part.Title, lines.String())
	}

	// Cobra adds --help and --version after Setup. Without this, pflag would show them as
	// --help[=true|false].
	settings.Spell(cmd.Flags())
	section("Flags", cmd.NonInheritedFlags().FlagUsagesWrapped(out.Width))
	if parent := cmd.Parent(); parent != nil {
		section("Flags of all '"+parent.CommandPath()+"' commands", cmd.InheritedFlags().FlagUsagesWrapped(out.Width))
	}
	if cmd.HasSubCommands() {
		_, err := fmt.Fprintf(w, "\nRun '%s COMMAND' for more about a command.\n", helpPath(cmd))
		return err
	}
	return nil
}

// helpPath returns the command that shows the help of cmd.
func helpPath(cmd *cobra.Command) string {
	return strings.Replace(cmd.CommandPath(), "kgs", "kgs help", 1)
}
