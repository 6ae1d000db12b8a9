package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// Groups of commands in the help.
const (
	partUse  = "use"
	partKeep = "keep"
	partRun  = "run"
	partMore = "more"
)

// The help lists commands in the order in which people need them.
func init() { cobra.EnableCommandSorting = false }

func newRoot(out terminal) *cobra.Command {
	root := &cobra.Command{
		Use:     "kgs",
		Short:   "A replicated key generation service with a URL shortener on top",
		Version: buildVersion(), // adds --version
		Long: `kgs issues short, unique, random-looking keys, and short links that use them. It runs as
a cluster, which keeps working if one of its nodes fails.

First steps:
  kgs dev                             run a cluster on this machine; Ctrl-C stops it
  kgs links create https://go.dev/    in another terminal, create a short link
  kgs cluster status --watch          see who leads; kill that node and watch the election`,
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true}, // replaced by newCompletion
		Args:              cobra.ArbitraryArgs,                              // refused by group with a better error
		RunE:              group,
	}
	root.SetVersionTemplate(versionText() + "\n")
	root.SetFlagErrorFunc(flagError)
	root.SetUsageFunc(func(cmd *cobra.Command) error { return usage(cmd, out) })
	for _, part := range []struct {
		id, title string
		members   []*cobra.Command
	}{
		{partUse, "Use a cluster", []*cobra.Command{newLinks(), newTags(), newVisits(), newDomains(), newKeys(), newKeyspace()}},
		{partKeep, "Operate a cluster", []*cobra.Command{newStatus(), newCluster(), newToken(), newWebhooks(), newSnapshot(), newHealth(), newBench()}},
		{partRun, "Run a cluster", []*cobra.Command{newDev(), newServe(), newConfig(), newTLS()}},
		{partMore, "More", []*cobra.Command{newCompletion(), newVersion()}},
	} {
		root.AddGroup(&cobra.Group{ID: part.id, Title: part.title})
		for _, member := range part.members {
			member.GroupID = part.id
			root.AddCommand(member)
		}
	}
	root.SetHelpCommand(newHelp())
	root.SetHelpCommandGroupID(partMore)
	spellAll(root)
	complete(root)
	return root
}

// newHelp is cobra's help command, except that an unknown topic is an error.
func newHelp() *cobra.Command {
	return &cobra.Command{
		Use:     "help [COMMAND]",
		Short:   "Help about a command",
		Example: `  kgs help links create`,
		RunE: func(cmd *cobra.Command, args []string) error {
			topic, left, err := cmd.Root().Find(args)
			if err == nil && len(left) > 0 {
				err = noCommand(topic, left[0])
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

// newGroup returns a command that only has subcommands.
func newGroup(use, short string, members ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, RunE: group}
	cmd.AddCommand(members...)
	return cmd
}

// group runs a command that only has subcommands.
func group(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) > 0:
		return noCommand(cmd, args[0])
	case !cmd.HasParent():
		return cmd.Help()
	}
	return usageError(cmd, "name a command: %s", strings.Join(members(cmd), ", "))
}

func members(cmd *cobra.Command) (names []string) {
	for _, member := range cmd.Commands() {
		names = append(names, member.Name())
	}
	return names
}

// noCommand returns an error that suggests similar commands or lists all.
func noCommand(cmd *cobra.Command, name string) error {
	if !cmd.HasSubCommands() {
		return usageError(cmd, "it has no command %q", name)
	}
	cmd.SuggestionsMinimumDistance = 2
	if like := cmd.SuggestionsFor(name); len(like) > 0 {
		return usageError(cmd, "no command %q: did you mean %s?", name, strings.Join(like, " or "))
	}
	return usageError(cmd, "no command %q: want one of %s", name, strings.Join(members(cmd), ", "))
}

// usage prints the part of the help after the description.
func usage(cmd *cobra.Command, out terminal) error {
	w := cmd.OutOrStdout()
	section := func(title, text string) {
		if text = strings.Trim(text, "\n"); text != "" {
			fmt.Fprintf(w, "\n%s\n%s\n", out.paint(bold, title+":"), text)
		}
	}
	line := "  " + cmd.CommandPath() + " COMMAND"
	if !cmd.HasSubCommands() {
		line = "  " + cmd.UseLine()
	}
	fmt.Fprintf(w, "%s\n%s\n", out.paint(bold, "Usage:"), line)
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
	section("Flags", cmd.NonInheritedFlags().FlagUsagesWrapped(out.width))
	if parent := cmd.Parent(); parent != nil {
		section("Flags of all '"+parent.CommandPath()+"' commands", cmd.InheritedFlags().FlagUsagesWrapped(out.width))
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

func newCompletion() *cobra.Command {
	shells := []string{"bash", "zsh", "fish", "powershell"}
	cmd := &cobra.Command{
		Use:   "completion SHELL",
		Short: "Print a completion script for bash, zsh, fish or powershell",
		Long: `Print a script that makes the Tab key complete commands and flags. If a cluster answers
within a second, its nodes, key spaces and tokens are completed too. bash needs the
package bash-completion; in zsh, compinit must have run.`,
		Example: `  source <(kgs completion bash)    # in ~/.bashrc, or in ~/.zshrc with zsh
  kgs completion fish >~/.config/fish/completions/kgs.fish`,
		Args:      wantArgs("SHELL"),
		ValidArgs: shells,
		RunE: func(cmd *cobra.Command, args []string) error {
			write := map[string]func(io.Writer) error{
				"bash":       func(w io.Writer) error { return cmd.Root().GenBashCompletionV2(w, true) },
				"zsh":        cmd.Root().GenZshCompletion,
				"fish":       func(w io.Writer) error { return cmd.Root().GenFishCompletion(w, true) },
				"powershell": cmd.Root().GenPowerShellCompletionWithDesc,
			}[args[0]]
			if write == nil {
				return usageError(cmd, "%q: want %s", args[0], strings.Join(shells, ", "))
			}
			return write(cmd.OutOrStdout())
		},
	}
	return cmd
}
