package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newTags() *cobra.Command {
	f := &clientFlags{}
	return f.registerInDomain(newGroup("tags", "List, rename and delete the tags of links", newTagsList(f), newTagsRename(f), newTagsDelete(f)))
}

func newTagsList(f *clientFlags) *cobra.Command {
	query := client.TagQuery{Limit: maxPage}
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List tags with their numbers of links",
		Example: `  kgs tags list --query sale`,
		Args:    wantArgs(),
		RunE: f.run(func(ctx context.Context, s *session, _ []string) error {
			all := client.TagPage{Tags: []client.TagCount{}}
			for page, err := range s.TagPages(ctx, query) {
				if err != nil {
					return err
				}
				all.Tags = append(all.Tags, page.Tags...)
			}
			return s.out.print(all, func(t *table) {
				t.head("TAG", "LINKS")
				for _, tag := range all.Tags {
					t.row(free(tag.Tag), tag.Links)
				}
			})
		}),
	}
	cmd.Flags().StringVar(&query.Text, "query", "", "only tags that contain this text")
	return cmd
}

const retagHelp = `
Links of other owners are skipped. The command counts the links and asks first; outside a
terminal it needs --yes. If it is interrupted, run it again.`

func newTagsRename(f *clientFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "rename TAG NEW",
		Short:   "Rename a tag on all links",
		Long:    "Rename a tag on all links. If the new name exists, the two tags are merged." + retagHelp,
		Example: `  kgs tags rename golang go --yes`,
		Args:    wantArgs("TAG", "NEW"),
	}
	return f.retagging(cmd, func(c *client.Client, ctx context.Context, b client.Bulk) (client.BulkResult, error) {
		return c.RenameTag(ctx, cmd.Flags().Arg(0), cmd.Flags().Arg(1), b)
	})
}

func newTagsDelete(f *clientFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "delete TAG",
		Short:   "Remove a tag from all links",
		Long:    "Remove a tag from all links. The links stay." + retagHelp,
		Example: `  kgs tags delete spring-sale --yes`,
		Args:    wantArgs("TAG"),
	}
	return f.retagging(cmd, func(c *client.Client, ctx context.Context, b client.Bulk) (client.BulkResult, error) {
		return c.DeleteTag(ctx, cmd.Flags().Arg(0), b)
	})
}

// retagging completes a command that changes all links with a tag.
func (f *clientFlags) retagging(cmd *cobra.Command, call bulkCall) *cobra.Command {
	b := newBulkChange(call)
	b.register(cmd.Flags())
	cmd.RunE, cmd.ValidArgsFunction = f.run(b.run), f.completeFirst(askTags)
	return cmd
}

func askTags(ctx context.Context, s *session) (names []cobra.Completion, err error) {
	page, err := s.ListTags(ctx, client.TagQuery{Limit: maxPage})
	for _, tag := range page.Tags {
		names = append(names, cobra.CompletionWithDesc(tag.Tag, plural(tag.Links, "link")))
	}
	return names, err
}
