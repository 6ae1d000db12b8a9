package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

var (
	linkOrders = []string{client.OrderNewest, client.OrderUpdated, client.OrderVisits, client.OrderKey}
	linkStates = []string{client.LinkActive, client.LinkScheduled, client.LinkExpired, client.LinkUsedUp}
)

func newLinksList(f *clientFlags) *cobra.Command {
	var query client.LinkQuery
	var filter client.LinkFilter
	var tags []string
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List and search links",
		Long: `List the links that match all filters. Without --order, the table shows the newest first,
and JSON is ordered by key. The first use of an order builds an index, which takes a while
with millions of links. Without --domain, the table shows all domains, and JSON only one.`,
		Example: `  kgs links list --tag go
  kgs links list --order visits --state active --limit 10
  kgs links list --search "doc go" --total
  kgs links list --query go.dev --limit 1000 --format json`,
		Args: wantArgs(),
	}
	list := f.run(func(ctx context.Context, s *session, _ []string) error {
		if !s.out.json { // scripts may take the key for the whole name of a link
			if _, err := s.spanDomains(ctx); err != nil {
				return err
			}
		}
		page, err := s.collectForOutput(ctx, query)
		if err != nil {
			return err
		}
		return s.printLinks(page, query.WithVisits)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if query.Limit < 1 {
			return usageError(cmd, "--limit %d: want 1 or more", query.Limit)
		}
		if query.Order != "" && !slices.Contains(linkOrders, query.Order) {
			return usageError(cmd, "--order %s: want newest, updated, visits or key", query.Order)
		}
		tags = slices.DeleteFunc(tags, func(tag string) bool { return tag == "" })
		query.Tags, query.Text, query.Search, query.Owner = &tags, filter.Text, filter.Search, filter.Owner
		query.State, query.CreatedSince, query.CreatedBefore = filter.State, filter.CreatedSince, filter.CreatedBefore
		query.WithVisits = query.WithVisits || query.Order == client.OrderVisits
		return list(cmd, args)
	}
	flags := cmd.Flags()
	flags.IntVar(&query.Limit, "limit", 100, "maximum number of links; 'kgs links export' prints all")
	flags.StringVar(&query.Cursor, "cursor", "", "continue after the previous list, which printed this cursor")
	flags.StringVar(&query.Order, "order", "", "`ORDER` of the links: newest, updated, visits or key")
	flags.StringArrayVar(&tags, "tag", nil, "only links with this `TAG`; can be repeated")
	flags.BoolVar(&query.WithVisits, "visits", false, "show the visits of each link")
	flags.BoolVar(&query.WithTotal, "total", false, "show how many links match")
	f.filterFlags(cmd, &filter)
	completeFlag(cmd, "order", cobra.FixedCompletions(linkOrders, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// filterFlags adds the filters that lists and bulk actions share. The command must have --tag.
func (f *clientFlags) filterFlags(cmd *cobra.Command, into *client.LinkFilter) {
	flags := cmd.Flags()
	flags.StringVar(&into.Text, "query", "", "only links whose key, URL, title or tags contain this text")
	flags.StringVar(&into.Search, "search", "", "like --query, but `WORDS` in any order, or a short URL")
	flags.StringVar(&into.Owner, "owner", "", "only links of this owner")
	flags.StringVar(&into.State, "state", "", "only links in this `STATE`: active, scheduled, expired or used_up")
	flags.Var((*instant)(&into.CreatedSince), "created-since", "only links created at or after this `TIME`")
	flags.Var((*instant)(&into.CreatedBefore), "created-before", "only links created before this `TIME`, such as 2027-01-31T12:00:00Z")
	completeFlag(cmd, "state", cobra.FixedCompletions(linkStates, cobra.ShellCompDirectiveNoFileComp))
	completeFlag(cmd, "tag", f.complete(askTags))
}

// noOrderCodes are the errors after which a list by key may still work. An older node refuses the order as
// invalid, and every node refuses a cursor of a list by key.
var noOrderCodes = []string{client.CodeUpgradePending, client.CodeIndexBuilding, client.CodeDiskFull, client.CodeWrongClock, client.CodeInvalidRequest}

// collectForOutput is collect with the default order of the output format.
func (s *session) collectForOutput(ctx context.Context, query client.LinkQuery) (client.LinkPage, error) {
	if query.Order != "" || s.out.json {
		return s.collect(ctx, query)
	}
	newest := query
	newest.Order = client.OrderNewest
	page, err := s.collect(ctx, newest)
	if !slices.ContainsFunc(noOrderCodes, func(code string) bool { return client.HasCode(err, code) }) {
		return page, err
	}
	if page, err = s.collect(ctx, query); err == nil && query.Cursor == "" {
		fmt.Fprintln(s.cmd.ErrOrStderr(), "ordered by key: the cluster cannot list the newest first yet; --order newest says why")
	}
	return page, err
}

func (s *session) printLinks(page client.LinkPage, withVisits bool) error {
	err := s.out.print(page, func(t *table) {
		if withVisits {
			t.head("KEY", "VISITS", "URL", "CREATED", "TAGS", "TITLE")
		} else {
			t.head("KEY", "URL", "CREATED", "TAGS", "TITLE")
		}
		for _, link := range page.Links {
			cells := []any{link.Name()}
			if withVisits && link.TotalVisits != nil {
				cells = append(cells, *link.TotalVisits)
			}
			t.row(append(cells, free(link.URL), when(link.CreatedAt), free(strings.Join(link.Tags, ",")), free(link.Title))...)
		}
	})
	if err != nil || s.out.json {
		return err
	}
	notes := s.cmd.ErrOrStderr()
	if page.Total != nil {
		about := "about "
		if page.TotalExact {
			about = ""
		}
		fmt.Fprintf(notes, "%d of %s%s\n", len(page.Links), about, plural(*page.Total, "link"))
	}
	if page.NextCursor != "" {
		fmt.Fprintf(notes, "there may be more: --cursor %s\n", page.NextCursor)
	}
	return nil
}

// maxPage is the maximum page size of the API.
const maxPage = 1000

// collect reads pages until it has query.Limit links or there are no more.
func (s *session) collect(ctx context.Context, query client.LinkQuery) (client.LinkPage, error) {
	all := client.LinkPage{Links: []client.Link{}}
	var bar progress // only if one request is not enough
	defer func() { bar.clear() }()
	for want, pages := query.Limit, int64(0); ; pages++ {
		query.Limit = min(want-len(all.Links), maxPage)
		if query.Limit < 1 {
			return all, nil
		}
		if pages == 1 {
			bar = newProgress(s.cmd.ErrOrStderr(), -1)
		}
		bar.at(pages, fmt.Sprintf("searching: %s on %d pages", plural(len(all.Links), "link"), pages))
		page, err := s.ListLinks(ctx, query)
		if err != nil {
			return all, err
		}
		if pages == 0 {
			all.Total, all.TotalExact, query.WithTotal = page.Total, page.TotalExact, false
		}
		all.Links = append(all.Links, page.Links...)
		all.NextCursor, query.Cursor = page.NextCursor, page.NextCursor
		if page.NextCursor == "" {
			return all, nil
		}
	}
}
