package remote

import (
	"context"
	"time"

	"github.com/spf13/cobra"
)

// completeTimeout is how long a completion may wait for the cluster. Errors are ignored,
// because the command line is the wrong place to show them.
const completeTimeout = time.Second

// Lookup requests the values that a flag or an argument can have.
type Lookup func(ctx context.Context, s *Session) ([]cobra.Completion, error)

// Complete completes a flag with values from the cluster.
func (f *Flags) Complete(lookup Lookup) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
		defer cancel()
		var names []cobra.Completion
		if s, err := f.open(cmd); err == nil {
			defer s.Close()
			names, _ = lookup(ctx, s)
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteFirst completes a command's first argument.
func (f *Flags) CompleteFirst(lookup Lookup) cobra.CompletionFunc {
	first := f.Complete(lookup)
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return first(cmd, args, typed)
	}
}
