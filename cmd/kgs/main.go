// Command kgs is the program that users run. It can run a node, start a trial cluster on one machine, and act as the
// client of a running cluster.
//
// A subcommand that only calls the API and prints the answer is in this package, in a file with the subcommand's
// name. Larger subcommands have their own packages below the folder internal:
//
//	serve     'kgs serve' starts, reloads and stops a node
//	dev       'kgs dev' runs a cluster of child processes
//	backup    'kgs snapshot' saves and restores backups; the package also writes a node's scheduled backups
//	importer  'kgs links import' creates links from a file
//	exclude   'kgs keys exclude' keeps a list of keys from being issued
//	redeem    'kgs codes redeem --from-file' redeems a list of voucher codes
//	status    'kgs cluster status' and 'kgs cluster clock' show the cluster's health and its clocks
//	drill     'kgs cluster drill' checks a cluster while an admin makes the leader fail
//	bench     'kgs bench' puts load on a running cluster
//
// All subcommands build on four packages. Each of the four may use the packages that are listed below it:
//
//	remote    connects to a cluster, finds the token, and adds advice to errors
//	cli       prints help, usage errors and confirmation prompts, and chooses exit codes and output formats
//	settings  reads values from flags, the environment and a file
//	display   formats tables and progress bars for the terminal
//
// The remaining packages have one task each:
//
//	autotls    gets a node's TLS certificates from an ACME certificate authority
//	bucket     stores files in S3
//	clitest    runs subcommands inside tests
//	floor      asks an admin to confirm a floor: a key number below which kgs discards all free keys for good
//	geoip      finds the country of an IP address
//	interrupt  handles signals
//	keyfile    reads lists of keys
//	logqueue   queues a node's log lines, so that a blocked output does not stall the node
//	memory     divides a node's memory among its caches
//	nodedir    sets the permissions and the owner of a data directory
//	procs      sets a node's GOMAXPROCS
//	search     finds the links that match a filter, even if they are rare
//	traces     exports tracing spans
package main

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/backup"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/bench"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/dev"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/serve"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/interrupt"
)

// endedBySignal are the commands for which a signal is a regular end, so they keep their exit code.
var endedBySignal = []string{"kgs serve", "kgs dev", "kgs cluster drill"}

// changeLinks are the commands that a closed pipe must not stop halfway.
var changeLinks = []string{
	"links create", "links update", "links bulk-update", "links pause", "links resume", "links retarget", "links delete",
	"links import", "links restore", "tags rename", "tags delete", "snapshot restore",
}

func main() {
	root := newRoot()
	cmd, _, _ := root.Find(os.Args[1:]) // cli.Run reports errors
	isNode := cmd.CommandPath() == "kgs serve"
	ctx := interrupt.Catch(!isNode) // a node reloads its settings at SIGHUP
	err := cli.Run(ctx, root, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	serve.RestartIfNeeded(ctx, err)
	if !slices.Contains(endedBySignal, cmd.CommandPath()) {
		interrupt.Reraise(ctx)
	}
	if isNode {
		os.Exit(serve.ExitCode(err))
	}
	os.Exit(cli.ExitCode(err))
}

// Groups of commands in the help.
const (
	partKeys    = "keys"
	partOperate = "operate"
	partRun     = "run"
	partLinks   = "links"
	partMore    = "more"
)

// groupAliases are the other grammatical number of each group. Like all aliases, they can never
// be removed, so less obvious names belong in guesses.
var groupAliases = map[string]string{
	"links":    "link",
	"tags":     "tag",
	"visits":   "visit",
	"domains":  "domain",
	"keys":     "key",
	"codes":    "code",
	"keyspace": "keyspaces",
	"cluster":  "clusters",
	"token":    "tokens",
	"webhooks": "webhook",
	"snapshot": "snapshots",
	"bench":    "benches",
	"config":   "configs",
}

// actionAliases are the short names of the commands in any group.
var actionAliases = map[string]string{
	"list":   "ls",
	"delete": "rm",
	"remove": "rm",
	"revoke": "rm",
}

// guesses holds what users type for a command, because the web page, the manual or other
// programs use these words.
var guesses = map[string][]string{
	"links":            {"url", "urls", "alias", "aliases", "redirect", "redirects"},
	"links create":     {"shorten", "links shorten"},
	"links list":       {"search", "links search", "links find"},
	"links pause":      {"links disable"},
	"links resume":     {"links enable", "links unpause"},
	"links restore":    {"undelete", "links undelete", "links undo", "links recover"},
	"visits":           {"clicks", "analytics", "statistics", "links visits"},
	"keys take":        {"generate", "keys generate", "keys create"},
	"keys return":      {"keys untake"},
	"codes issue":      {"issue", "codes create", "codes generate", "codes take"},
	"codes takes":      {"codes batches"},
	"codes list":       {"codes export"},
	"codes":            {"voucher", "vouchers", "coupon", "coupons", "invite", "invites"},
	"codes verify":     {"codes check"},
	"codes undo":       {"codes unredeem"},
	"cluster status":   {"node", "nodes", "members", "cluster list", "cluster ls", "cluster nodes", "cluster members"},
	"cluster join":     {"cluster add"},
	"cluster replace":  {"cluster demote", "cluster promote", "demote", "promote"},
	"token":            {"login", "auth", "user", "users"},
	"webhooks resume":  {"webhooks unpause"},
	"snapshot":         {"backup", "backups"},
	"snapshot save":    {"dump", "cluster backup", "snapshot backup", "snapshot create"},
	"snapshot restore": {"cluster restore"},
	"serve":            {"run", "start", "server"},
	"tls":              {"cert", "certs", "certificates"},
}

// newRoot returns the tree of all commands.
func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:     "kgs",
		Short:   "A replicated key generation service with a URL shortener on top",
		Version: buildVersion(), // adds --version
		Long: `kgs issues short, unique, random-looking keys, and short links that use them. It runs as
a cluster, which keeps working if one of its nodes fails.

First steps:
  kgs dev                       run a cluster on this machine; Ctrl-C stops it
  kgs keys take                 in another terminal, take a key
  kgs cluster status --watch    see who leads; kill that node and watch the election`,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true}, // replaced by newCompletion
		PersistentPreRun:  noteMisreadFlags,
	}

	root.SetVersionTemplate(versionText() + "\n")
	node := serve.NewCommand(root.Version)
	for _, part := range []struct {
		id, title string
		members   []*cobra.Command
	}{
		{partKeys, "Issue keys", []*cobra.Command{newKeys(), newKeyspace(), newCodes()}},
		{partOperate, "Operate a cluster", []*cobra.Command{newStatus(), newCluster(), newToken(), newWebhooks(), backup.NewCommand(), newHealth(), bench.NewCommand()}},
		{partRun, "Run a cluster", []*cobra.Command{dev.NewCommand(node.Flags()), node, serve.NewConfigCommand(), newTLS()}},
		{partLinks, "Shorten links", []*cobra.Command{newLinks(), newTags(), newVisits(), newDomains()}},
		{partMore, "More", []*cobra.Command{newCompletion(), newVersion()}},
	} {
		root.AddGroup(&cobra.Group{ID: part.id, Title: part.title})
		for _, member := range part.members {
			member.GroupID = part.id
			root.AddCommand(member)
		}
	}

	for _, path := range changeLinks {
		cmd, _, _ := root.Find(strings.Fields(path))
		cli.RunToEnd(cmd)
	}

	addAliases(root)
	for path, words := range guesses {
		cli.Suggest(root, path, words...)
	}

	cli.Setup(root)
	root.SetHelpCommandGroupID(partMore)
	setCompletions(root)
	return root
}

// addAliases gives the groups and their commands the other names that people try.
func addAliases(root *cobra.Command) {
	for _, group := range root.Commands() {
		addAlias(group, groupAliases)
		for _, action := range group.Commands() {
			addAlias(action, actionAliases)
		}
	}
}

func addAlias(cmd *cobra.Command, aliases map[string]string) {
	if alias, ok := aliases[cmd.Name()]; ok {
		cmd.Aliases = append(cmd.Aliases, alias)
	}
}
