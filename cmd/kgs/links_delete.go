package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newLinksDelete(f *clientFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete [KEY...]",
		Short: "Delete links by key or by filter; their keys are never issued again",
		Long: `Delete links; their keys are never issued again. If one of several links does not exist or
belongs to another owner, the others are still deleted, and the exit code is 2.

With filters instead of keys, delete the links that match all filters, except those of
other owners. On a terminal, the command counts them and asks first; elsewhere it needs
--yes. It deletes in small steps, so that other clients hardly notice. If it is
interrupted, run it again.`,
		Example: `  kgs links delete golang
  kgs links delete --tag spring-sale --dry-run
  kgs links delete --tag spring-sale --expired --yes`,
	}
	var d filterDeletion
	d.register(cmd.Flags())
	cmd.Args = d.check
	cmd.RunE = func(cmd *cobra.Command, keys []string) error {
		if len(keys) > 0 {
			return f.run(deleteKeys())(cmd, keys)
		}
		return f.run(d.run)(cmd, nil)
	}
	return cmd
}

func deleteKeys() action {
	done, failed := 0, 0 // a retry continues where the last attempt stopped
	return func(ctx context.Context, s *session, keys []string) error {
		notes := s.cmd.ErrOrStderr()
		for _, key := range keys[done:] {
			err := s.DeleteLink(ctx, key)
			switch its := client.HasCode(err, client.CodeLinkNotFound) || client.HasCode(err, client.CodeNotOwner); {
			case err == nil:
				fmt.Fprintf(notes, "deleted %s\n", key)
			case len(keys) == 1:
				return err
			case its:
				fmt.Fprintf(notes, "%s was not deleted: %s\n", key, oneLine(err))
				failed++
			default:
				return fmt.Errorf("%s, after %s of %d: %w", key, plural(done, "link"), len(keys), err)
			}
			done++
		}
		if failed > 0 {
			return fmt.Errorf("%s of %d were not deleted", plural(failed, "link"), len(keys))
		}
		return nil
	}
}

// filterDeletion is 'kgs links delete' without keys.
type filterDeletion struct {
	client.Bulk
	expired, yes bool
}

func (d *filterDeletion) register(flags *pflag.FlagSet) {
	flags.StringVar(&d.Tag, "tag", "", "only links with this `TAG`")
	flags.StringVar(&d.Text, "query", "", "only links whose key, URL, title or tags contain this text")
	flags.StringVar(&d.Owner, "owner", "", "only links of this owner")
	flags.Var((*instant)(&d.CreatedBefore), "created-before", "only links created before this `TIME`, such as 2027-01-31T12:00:00Z")
	flags.BoolVar(&d.expired, "expired", false, "only links that have expired")
	flags.BoolVar(&d.All, "all", false, "all links")
	flags.BoolVar(&d.DryRun, "dry-run", false, "only count the links that match")
	flags.StringVar(&d.Cursor, "cursor", "", "continue an interrupted deletion, which printed this cursor")
	flags.BoolVarP(&d.yes, "yes", "y", false, "do not ask for confirmation")
	for _, name := range valueFilters {
		flag := flags.Lookup(name)
		flag.Value = &countedValue{Value: flag.Value}
	}
}

// valueFilters are the filter flags that take a value.
var valueFilters = []string{"tag", "query", "owner", "created-before"}

// countedValue counts how often a flag is given. pflag silently keeps the last value.
type countedValue struct {
	pflag.Value
	times int
}

func (v *countedValue) Set(text string) error {
	v.times++
	return v.Value.Set(text)
}

// check completes the filter, and refuses a command line that could delete more than its author meant.
func (d *filterDeletion) check(cmd *cobra.Command, keys []string) error {
	given(cmd.Flags(), "expired", &d.Expired, &d.expired)
	for _, name := range valueFilters {
		switch v := cmd.Flags().Lookup(name).Value.(*countedValue); {
		case v.times > 1:
			return usageError(cmd, "--%s can be given only once", name)
		case v.times == 1 && v.String() == "":
			return usageError(cmd, "--%s is empty", name)
		}
	}
	switch filtered := d.LinkFilter != (client.LinkFilter{All: d.All}); {
	case len(keys) > 0 && (filtered || d.All || d.DryRun || d.Cursor != ""):
		return usageError(cmd, "keys cannot be combined with filters, --all, --dry-run or --cursor")
	case len(keys) == 0 && filtered == d.All:
		return usageError(cmd, "want KEY..., or filters such as --tag, or --all")
	}
	return nil
}

func (d *filterDeletion) run(ctx context.Context, s *session, _ []string) error {
	notes := s.cmd.ErrOrStderr()
	if !d.DryRun && !d.yes && !s.interactive() {
		return local(errors.New("nothing was deleted: add --yes to delete by filter, or --dry-run to count the links"))
	}
	if d.DryRun || !d.yes {
		found, err := d.send(ctx, s, true)
		if err != nil {
			return err
		}
		fmt.Fprintf(notes, "would delete %s\n", bulkCounts(found))
		if d.DryRun || found.Count == 0 {
			return printBulk(s, found)
		}
		fmt.Fprint(notes, "Their keys and aliases can never be used again. Delete them? [y/N] ")
		if d.yes = readYes(ctx, s.cmd.InOrStdin()); !d.yes {
			return local(errors.New("nothing was deleted"))
		}
		// The answer does not cover links that were created after the count.
		d.All, d.CreatedBefore = false, found.Newest.Add(time.Millisecond)
	}
	deleted, err := d.send(ctx, s, false)
	switch {
	case err == nil && !deleted.Undercounted:
		fmt.Fprintf(notes, "deleted %s\n", bulkCounts(deleted))
	case err != nil && deleted.NextCursor != d.Cursor:
		fmt.Fprintf(notes, "deleted at least %s; to continue, add --cursor %s\n", bulkCounts(deleted), deleted.NextCursor)
		s.printed = true
	case deleted.Undercounted:
		fmt.Fprintf(notes, "deleted at least %s; the count lacks deletions whose answer was lost\n", bulkCounts(deleted))
	}
	if err != nil {
		return err
	}
	return printBulk(s, deleted)
}

// printBulk prints the result for scripts that ask for JSON.
func printBulk(s *session, r client.BulkResult) error {
	if !s.out.json {
		return nil
	}
	return local(encodeLine(s.out.w, r))
}

// send runs all steps and shows their progress.
func (d *filterDeletion) send(ctx context.Context, s *session, dryRun bool) (client.BulkResult, error) {
	bar, began, bulk := newProgress(s.cmd.ErrOrStderr(), -1), time.Now(), d.Bulk
	defer bar.clear()
	bulk.DryRun = dryRun
	bulk.Progress = func(r client.BulkResult) { bar.at(int64(r.Count), linkRate(r.Count, began)) }
	result, err := s.DeleteLinks(ctx, bulk)
	switch {
	case err != nil && ctx.Err() != nil:
		err = local(errors.New("interrupted"))
	case client.HasCode(err, client.CodeNotFound):
		err = fmt.Errorf("%w; upgrade the node to delete by filter", err)
	}
	return result, err
}

func bulkCounts(r client.BulkResult) string {
	if r.Skipped == 0 {
		return plural(r.Count, "link")
	}
	return fmt.Sprintf("%s, but not %d of other owners", plural(r.Count, "link"), r.Skipped)
}
