package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/test/support/reference"
)

const sampleSettings = `node-id: n1
data-dir: data
initial-cluster: n1=127.0.0.1:9080
memory-mib: 512
backup-dir: backups
backup-interval: 12h
`

// In these texts, ´ stands for the backquote.
const (
	settingsIntro = `# Settings

Each setting of ´kgs serve´ can be a flag (´--node-id´), a variable (´KGS_NODE_ID´), or a line in a YAML or JSON file. Flags override
variables, and variables override the file.

This ´kgs.yaml´ makes a cluster of one node. [´deploy/kgs.yaml´](../../deploy/kgs.yaml) shows the settings for three machines.

´´´yaml
` + sampleSettings + `´´´

´´´sh
kgs config print --config kgs.yaml
kgs serve --config kgs.yaml
´´´

The first command checks the settings, and shows where each comes from.

´on´, ´off´, ´yes´ and ´no´ mean true and false. ´7d´ and ´2w´ are durations, and ´~/´ is the home directory. Commas or line breaks separate the items
of a list. kgs refuses a variable that contains quotes or a comment, as Docker's env files can produce.

| setting | default | meaning |
|---|---|---|
`
	commandsIntro = `# Commands

´kgs help COMMAND´ shows the same text. [Scripts](scripts.md) explains exit codes and output.
Each group accepts its singular and its plural. ´ls´ means ´list´, and ´rm´ means ´delete´, ´remove´ or ´revoke´.

%s

Commands that use a cluster accept these flags:
`
)

func backquoted(text string) string { return strings.ReplaceAll(text, "´", "`") }

func findCommand(t *testing.T, root *cobra.Command, name string) *cobra.Command {
	t.Helper()
	cmd, _, err := root.Find([]string{name})
	if err != nil {
		t.Fatal(err)
	}
	return cmd
}

func TestReferenceOfSettings(t *testing.T) {
	if result := kgs.Run(t, "", "config", "print", "--config", clitest.WriteFile(t, sampleSettings)); result.Code != 0 {
		t.Errorf("the sample is refused: got %+v, want Code = 0", result)
	}
	rows := flagRows(findCommand(t, newRoot(), "serve").Flags())
	reference.Check(t, "../../docs/reference/settings.md", backquoted(settingsIntro)+strings.Join(rows, ""))
}

func TestReferenceOfCommands(t *testing.T) {
	root := newRoot()
	var index []string
	for _, group := range root.Groups() {
		var links []string
		for _, cmd := range root.Commands() {
			if cmd.GroupID == group.ID {
				links = append(links, fmt.Sprintf("[%s](#kgs-%[1]s)", cmd.Name()))
			}
		}
		index = append(index, fmt.Sprintf("- %s: %s", group.Title, strings.Join(links, ", ")))
	}
	page := &commandsPage{
		common:   flagRows(findCommand(t, root, "keys").PersistentFlags()),
		settings: flagRows(findCommand(t, root, "serve").Flags()),
	}
	fmt.Fprintf(page, backquoted(commandsIntro), strings.Join(index, "\n"))
	page.addFlags(page.common)
	for _, cmd := range root.Commands() {
		page.add(cmd, "##")
	}
	reference.Check(t, "../../docs/reference/commands.md", page.String())
}

// commandsPage lists flags that many commands share only once.
type commandsPage struct {
	strings.Builder
	common, settings []string // rows
}

func (p *commandsPage) add(cmd *cobra.Command, heading string) {
	if cmd.Hidden {
		return
	}
	fmt.Fprintf(p, "\n%s %s\n\n%s.\n", heading, cmd.CommandPath(), reference.Cell(cmd.Short))
	if !cmd.HasSubCommands() {
		fmt.Fprintf(p, "\n```text\n%s\n```\n", strings.TrimSpace(cmd.UseLine()+"\n\n"+cmd.Long))
	} else if cmd.Long != "" {
		fmt.Fprintf(p, "\n```text\n%s\n```\n", cmd.Long)
	}
	if cmd.Example != "" {
		fmt.Fprintf(p, "\n```sh%s\n```\n", strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n"))
	}
	rows, shared := flagRows(cmd.NonInheritedFlags()), p.common
	if slices.Contains(rows, p.settings[0]) {
		shared = p.settings
		p.WriteString("\nIt accepts all [settings](settings.md).\n")
	} else if !slices.Contains(rows, p.common[0]) {
		shared = nil
	}
	p.addFlags(slices.DeleteFunc(rows, func(row string) bool { return slices.Contains(shared, row) }))
	for _, member := range cmd.Commands() {
		p.add(member, heading+"#")
	}
}

func (p *commandsPage) addFlags(rows []string) {
	if len(rows) > 0 {
		p.WriteString("\n| flag | default | meaning |\n|---|---|---|\n" + strings.Join(rows, ""))
	}
}

// flagRows returns a row of a table for each flag.
func flagRows(flags *pflag.FlagSet) (rows []string) {
	flags.VisitAll(func(flag *pflag.Flag) {
		if flag.Hidden || flag.Name == "help" {
			return
		}
		value, usage := pflag.UnquoteUsage(flag)
		name := "--" + flag.Name
		if flag.NoOptDefVal == "" {
			name += " " + value
		} else if value != "" { // optional
			name += "[=" + value + "]"
		}
		if flag.Shorthand != "" {
			name = "-" + flag.Shorthand + ", " + name
		}
		preset := "`" + flag.DefValue + "`"
		if slices.Contains([]string{"", "0", "0s", "false", "[]"}, flag.DefValue) {
			preset = ""
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |\n", strings.ReplaceAll(name, "|", `\|`), preset, reference.Cell(usage)))
	})
	return rows
}
