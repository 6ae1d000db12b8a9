package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// completeWithin is how long a completion may wait for the cluster. Errors are ignored, because the command
// line is the wrong place to show them.
const completeWithin = time.Second

// ask requests the possible values from the cluster.
type ask func(ctx context.Context, s *session) ([]cobra.Completion, error)

// complete completes a flag with values from the cluster.
func (f *clientFlags) complete(ask ask) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completeWithin)
		defer cancel()
		var names []cobra.Completion
		if s, err := f.open(cmd); err == nil {
			defer s.Close()
			names, _ = ask(ctx, s)
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeFirst completes a command's first argument.
func (f *clientFlags) completeFirst(ask ask) cobra.CompletionFunc {
	first := f.complete(ask)
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return first(cmd, args, typed)
	}
}

func askNodes(ctx context.Context, s *session) (names []cobra.Completion, err error) {
	status, err := s.ClusterStatus(ctx)
	for _, n := range status.Nodes {
		health := "healthy"
		if !n.Healthy {
			health = "unhealthy"
		}
		names = append(names, cobra.CompletionWithDesc(n.ID, n.Role+", "+health))
	}
	return names, err
}

func askKeyspaces(ctx context.Context, s *session) (names []cobra.Completion, err error) {
	spaces, err := s.Keyspaces(ctx)
	for _, k := range spaces {
		names = append(names, cobra.CompletionWithDesc(k.Name, fmt.Sprintf("%d used of %d", k.Used, k.Size)))
	}
	return names, err
}

func askTokens(ctx context.Context, s *session) (names []cobra.Completion, err error) {
	tokens, err := s.Tokens(ctx)
	for _, t := range tokens {
		names = append(names, cobra.CompletionWithDesc(t.ID, t.Role+" "+t.Name))
	}
	return names, err
}

// keyspaceFlag adds the flag --keyspace.
func (f *clientFlags) keyspaceFlag(cmd *cobra.Command, into *string) {
	cmd.Flags().StringVar(into, "keyspace", "", "`NAME` of the key space (default \"default\")")
	completeFlag(cmd, "keyspace", f.complete(askKeyspaces))
}

func completeFlag(cmd *cobra.Command, name string, complete cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(name, complete); err != nil {
		panic(err) // the flag does not exist
	}
}

// words are the values of flags with few possible values.
var words = map[string][]cobra.Completion{
	"format":     {string(formatTable), string(formatJSON)},
	"role":       {"read\tread", "keys\ttake keys", "write\tcreate links", "admin\teverything"},
	"redirect":   {"301\tcached", "302\tnot cached", "307\tnot cached, keeps the method", "308\tcached, keeps the method"},
	"alphabet":   slices.Sorted(maps.Keys(keyspace.Alphabets)),
	"auth":       {"on", "off"},
	"log-level":  {"debug", "info", "warn", "error"},
	"log-format": {"text", "json"},
	"to":         {"jsonl", "csv"},
	"watch":      {"1s", "2s", "10s"},
}

// fileFlags take a file, dirFlags a directory.
var (
	fileFlags = []string{"ca", "from", "rejects", "urls", "blocklist", configFlag, "tls-cert", "tls-key", "tls-ca", "http-tls-cert", "http-tls-key"}
	dirFlags  = []string{"data-dir", "dir", "backup-dir"}
)

// completeFile completes an argument that names a file.
var completeFile = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)

// complete sets the completion of all flags and arguments. Without it, the shell would complete all of them
// with file names.
func complete(cmd *cobra.Command) {
	if cmd.ValidArgs == nil && cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	each := func(flag *pflag.Flag) {
		if _, known := cmd.GetFlagCompletionFunc(flag.Name); known || slices.Contains(fileFlags, flag.Name) {
			return
		}
		how := cobra.FixedCompletions(words[flag.Name], cobra.ShellCompDirectiveNoFileComp)
		if slices.Contains(dirFlags, flag.Name) {
			how = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
		}
		if err := cmd.RegisterFlagCompletionFunc(flag.Name, how); err != nil {
			panic(err) // the flag does not exist
		}
	}
	cmd.PersistentFlags().VisitAll(each)
	cmd.Flags().VisitAll(each)
	for _, member := range cmd.Commands() {
		complete(member)
	}
}
