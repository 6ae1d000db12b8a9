package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// synonyms are the names that programs commonly give to the same action.
var synonyms = [][]string{
	{"create", "add", "new"},
	{"delete", "remove", "revoke", "rm"},
	{"get", "show", "inspect", "info"},
	{"list", "ls"},
	{"update", "edit", "set"},
}

// Suggest makes guesses such as "backup" or "codes create" lead to the command at path: their
// error names it. They are not aliases, which could never be removed or given to a new command.
func Suggest(root *cobra.Command, path string, guesses ...string) {
	cmd, left, _ := root.Find(strings.Fields(path))
	if len(left) > 0 {
		panic("no command " + path)
	}
	cmd.SuggestFor = append(cmd.SuggestFor, guesses...)
}

// unknownCommandError returns an error that suggests similar commands or lists all.
func unknownCommandError(group *cobra.Command, name string) error {
	if !group.HasSubCommands() {
		return UsageError(group, "it has no command %q", name)
	}

	meant := similarCommands(group, strings.ToLower(name))
	if len(meant) == 0 {
		return UsageError(group, "no command %q: want one of %s", name, strings.Join(commandNames(group), ", "))
	}

	var paths []string
	for _, cmd := range meant {
		paths = append(paths, "'"+cmd.CommandPath()+"'")
	}
	topic := group
	if len(meant) == 1 {
		topic = meant[0]
	}
	return UsageError(topic, "no command %q: did you mean %s?", name, strings.Join(paths, " or "))
}

// similarCommands returns the commands to suggest after the user typed an unknown subcommand (name) of the command
// group. It returns the result of the first of these searches that finds anything:
//
//  1. Commands whose SuggestFor field lists the typed words.
//  2. Commands with the same name at any depth below group, and subcommands of group whose name is a synonym.
//  3. Subcommands of group with a similar spelling.
//
// Spelling comes last, because short names all look alike: "take" is only two letters away from "tags".
func similarCommands(group *cobra.Command, name string) []*cobra.Command {
	_, typed, _ := strings.Cut(group.CommandPath()+" "+name, " ")
	isGuessed := func(cmd *cobra.Command) bool { return slices.Contains(cmd.SuggestFor, typed) }
	if found := findBelow(group.Root(), isGuessed); len(found) > 0 {
		return found
	}

	hasName := func(cmd *cobra.Command) bool {
		return cmd.Name() == name || cmd.Parent() == group && areSynonyms(cmd.Name(), name)
	}
	if found := findBelow(group, hasName); len(found) > 0 {
		return found
	}

	spellings := settings.SimilarCommands(group, name)
	return findBelow(group, func(cmd *cobra.Command) bool {
		return cmd.Parent() == group && slices.Contains(spellings, cmd.Name())
	})
}

func areSynonyms(a, b string) bool {
	return slices.ContainsFunc(synonyms, func(names []string) bool {
		return slices.Contains(names, a) && slices.Contains(names, b)
	})
}

// findBelow returns the matching commands at any depth, in the order of the help.
func findBelow(group *cobra.Command, matches func(*cobra.Command) bool) (found []*cobra.Command) {
	for _, cmd := range group.Commands() {
		if matches(cmd) {
			found = append(found, cmd)
		}
		found = append(found, findBelow(cmd, matches)...)
	}
	return found
}
