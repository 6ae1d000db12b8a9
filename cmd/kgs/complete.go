package main

import (
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// flagValues are the values of flags with few possible values.
var flagValues = map[string][]cobra.Completion{
	"format":     {string(cli.FormatTable), string(cli.FormatJSON)},
	"role":       {"monitor\tstatus and metrics", "read\tread", "keys\ttake keys", "write\tcreate links", "editor\tchange all links", "admin\teverything"},
	"redirect":   {"301\tcached", "302\tnot cached", "307\tnot cached, keeps the method", "308\tcached, keeps the method"},
	"alphabet":   slices.Sorted(maps.Keys(keyspace.Alphabets)),
	"auth":       {"on", "local", "off"},
	"log-level":  {"debug", "info", "warn", "error"},
	"log-format": {"text", "json"},
	"to":         {"jsonl", "csv"},
	"watch":      {"1s", "2s", "10s"},
}

// fileFlags take a file, dirFlags a directory.
var (
	fileFlags = []string{"ca", "from", "rejects", "urls", "blocklist", settings.ConfigFlag, "tls-cert", "tls-key", "tls-ca", "http-tls-cert", "http-tls-key"}
	dirFlags  = []string{"data-dir", "dir", "backup-dir"}
)

// setCompletions sets the completion of all flags and arguments. Without it, the shell would
// complete all of them with file names.
func setCompletions(cmd *cobra.Command) {
	if cmd.ValidArgs == nil && cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}

	each := func(flag *pflag.Flag) {
		if _, known := cmd.GetFlagCompletionFunc(flag.Name); known || slices.Contains(fileFlags, flag.Name) {
			return
		}
		how := cobra.FixedCompletions(flagValues[flag.Name], cobra.ShellCompDirectiveNoFileComp)
		if slices.Contains(dirFlags, flag.Name) {
			how = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
		}
		cli.CompleteFlag(cmd, flag.Name, how)
	}

	cmd.PersistentFlags().VisitAll(each)
	cmd.Flags().VisitAll(each)
	for _, member := range cmd.Commands() {
		setCompletions(member)
	}
}

func newCompletion() *cobra.Command {
	shells := []string{"bash", "zsh", "fish", "powershell"}
	return &cobra.Command{
		Use:   "completion SHELL",
		Short: "Print a completion script for bash, zsh, fish or powershell",
		Long: `Print a script that makes the Tab key complete commands and flags. If a cluster answers
within a second, its nodes, key spaces and tokens are completed too. bash needs the
package bash-completion; in zsh, compinit must have run. Put the first example in
~/.bashrc, or with "zsh" in ~/.zshrc.`,
		Example: `  source <(kgs completion bash)
  kgs completion fish >~/.config/fish/completions/kgs.fish`,
		Args:      cli.Args("SHELL"),
		ValidArgs: shells,
		RunE: func(cmd *cobra.Command, args []string) error {
			write := map[string]func(io.Writer) error{
				"bash":       func(w io.Writer) error { return cmd.Root().GenBashCompletionV2(w, true) },
				"zsh":        cmd.Root().GenZshCompletion,
				"fish":       func(w io.Writer) error { return cmd.Root().GenFishCompletion(w, true) },
				"powershell": cmd.Root().GenPowerShellCompletionWithDesc,
			}[args[0]]
			if write == nil {
				return cli.UsageError(cmd, "%q: want %s", args[0], strings.Join(shells, ", "))
			}
			return write(cmd.OutOrStdout())
		},
	}
}
