package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/shortener/search"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

var (
	linkOrders = []string{client.OrderNewest, client.OrderUpdated, client.OrderVisits, client.OrderPeople, client.OrderKey}
	linkStates = []string{client.LinkActive, client.LinkScheduled, client.LinkPaused, client.LinkExpired, client.LinkUsedUp}
)

func newLinksList(f *remote.Flags) *cobra.Command {
	var query client.LinkQuery
	var filter listFilter
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List and search links",
		Long: `List the links that match all filters. Without --order, the table shows the newest first,
and JSON is ordered by key, as is a table with --visited. After a restore or an upgrade, the
other orders take a while with millions of links. Without --domain, the table shows all
domains, and JSON only one.

Only links in the state active redirect. The others are scheduled, paused, expired or used_up.`,
		Example: `  kgs links list --tag go
  kgs links list --order people --state active --limit 10
  kgs links list --search "doc go" --total
  kgs links list --query go.dev --limit 1000 --format json`,
		Args: cli.Args(),
	}

	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
		if !s.Out.JSON { // scripts may take the key for the whole name of a link
			if _, err := spanDomains(ctx, s); err != nil {
				return err
			}
		}

		if query.Visited != nil {
			if err := waitForVisits(ctx, s); err != nil {
				return err
			}
		}

		if err := noteExactKey(ctx, s, query); err != nil {
			return err
		}

		page, err := collectForOutput(ctx, s, query)
		if err != nil {
			return err
		}

		err = printLinks(s, page, query.WithVisits)
		if err == nil && s.Out.JSON && query.Cursor == "" {
			listedElsewhere(query).note(ctx, s)
		}
		return err
	})

	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if query.Limit < 1 {
			return cli.UsageError(cmd, "--limit %d: want 1 or more", query.Limit)
		}
		if query.Order != "" && !slices.Contains(linkOrders, query.Order) {
			return cli.UsageError(cmd, "--order %s: want newest, updated, visits, people or key", query.Order)
		}

		filter.applyTo(&query)
		query.WithPeople = query.Order == client.OrderPeople
		query.WithVisits = query.WithVisits || query.WithPeople || query.Order == client.OrderVisits
		return nil
	}

	flags := cmd.Flags()
	flags.IntVar(&query.Limit, "limit", 100, "maximum number of links; 'kgs links export' prints all")
	flags.StringVar(&query.Cursor, "cursor", "", "continue after the previous list, which printed this cursor")
	flags.StringVar(&query.Order, "order", "", "`ORDER` of the links: newest, updated, visits, people (visits without bots) or key")
	flags.BoolVar(&query.WithVisits, "visits", false, "show the visits of each link: with bots, unless the order is people")
	flags.BoolVar(&query.WithTotal, "total", false, "show how many links match")
	filter.register(f, cmd)
	cli.CompleteFlag(cmd, "order", cobra.FixedCompletions(linkOrders, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// listedElsewhere counts by key, because another order would build an index for each domain.
func listedElsewhere(query client.LinkQuery) omission {
	query.Order = ""
	query.Limit = maxPage
	query.WithVisits = false
	query.WithTotal = true
	return omission{unit: "link", count: func(ctx context.Context, c *client.Client, _ client.Domain) (n int, err error) {
		for next := query; ; next.WithTotal = false {
			page, err := c.ListLinks(ctx, next)
			if page.Total != nil && page.TotalExact {
				return *page.Total, err
			}

			n += len(page.Links)
			next.Cursor = page.NextCursor
			if err != nil || next.Cursor == "" {
				return n, err
			}
		}
	}}
}

// noOrderCodes are the error codes with which a list of the newest links can fail although a list by key
// still works. CodeInvalidRequest means that the cursor comes from a list by key.
var noOrderCodes = []string{client.CodeIndexBuilding, client.CodeDiskFull, client.CodeWrongClock, client.CodeInvalidRequest}

// collectForOutput is collectPages with the default order of the output format.
func collectForOutput(ctx context.Context, s *remote.Session, query client.LinkQuery) (client.LinkPage, error) {
	if query.Order != "" || s.Out.JSON || query.Visited != nil { // only by key, a node finds visited links directly
		return collectPages(ctx, s, query)
	}

	newest := query
	newest.Order = client.OrderNewest
	page, err := collectPages(ctx, s, newest)
	if !slices.ContainsFunc(noOrderCodes, func(code string) bool { return client.HasCode(err, code) }) {
		return page, err
	}

	page, err = collectPages(ctx, s, query)
	if err == nil && query.Cursor == "" {
		fmt.Fprintln(s.Stderr, "ordered by key: the cluster cannot list the newest first yet; --order newest says why")
	}

	return page, err
}

func printLinks(s *remote.Session, page client.LinkPage, withVisits bool) error {
	err := s.Out.Print(page, func(t *display.Table) {
		if withVisits {
			t.Head("KEY", "VISITS", "URL", "CREATED", "TAGS", "TITLE", "STATE")
		} else {
			t.Head("KEY", "URL", "CREATED", "TAGS", "TITLE", "STATE")
		}
		for _, link := range page.Links {
			cells := []any{link.Name()}
			if visits := cmp.Or(link.PeopleVisits, link.TotalVisits); withVisits && visits != nil {
				cells = append(cells, *visits)
			}
			tags := strings.Join(link.Tags, ",")
			cells = append(cells, display.Free(link.URL), display.Time(link.CreatedAt), display.Free(tags), display.Free(link.Title))
			t.Row(append(cells, stateCell(link))...) // last, because scripts read the other columns by position
		}
	})
	if err != nil || s.Out.JSON {
		return err
	}

	switch {
	case !withVisits || len(page.Links) == 0:
	case page.Links[0].PeopleVisits != nil:
		fmt.Fprintln(s.Stderr, "visits of all time, without bots")
	default:
		fmt.Fprintln(s.Stderr, "visits of all time, with bots; --order people leaves them out")
	}

	if page.Total != nil {
		about := "about "
		if page.TotalExact {
			about = ""
		}
		fmt.Fprintf(s.Stderr, "%d of %s%s\n", len(page.Links), about, display.Plural(*page.Total, "link"))
	}

	if page.NextCursor != "" {
		fmt.Fprintf(s.Stderr, "there may be more: --cursor %s\n", page.NextCursor)
	}
	return nil
}

// stateOf returns the value of --state that selects a link. If several apply, it chooses like
// the node.
func stateOf(link client.Link, now time.Time) string {
	switch {
	case !link.ExpiresAt.IsZero() && !now.Before(link.ExpiresAt):
		return client.LinkExpired
	case link.Paused:
		return client.LinkPaused
	case now.Before(link.NotBefore):
		return client.LinkScheduled
	case link.MaxVisits != 0 && link.Visits >= link.MaxVisits:
		return client.LinkUsedUp
	}
	return client.LinkActive
}

// stateCell returns the current state of a link, highlighted if the link does not redirect.
func stateCell(link client.Link) display.Cell {
	cell := display.Cell{Text: stateOf(link, time.Now())}
	if cell.Text != client.LinkActive {
		cell.Style = display.Warning
	}
	return cell
}

// maxPage is the maximum page size of the API.
const maxPage = 1000

// collectPages reads pages until it has query.Limit links or there are no more.
func collectPages(ctx context.Context, s *remote.Session, query client.LinkQuery) (client.LinkPage, error) {
	var bar display.Progress // only if one request is not enough
	defer func() { bar.Clear() }()

	var pages int64
	return search.Collect(ctx, s, query, func(p search.Progress) {
		pages++
		if pages == 1 {
			bar = display.NewProgress(s.Stderr, -1)
		}

		found := display.Plural(p.Found, "link")
		if p.Candidates == 0 {
			bar.Set(pages, fmt.Sprintf("searching: %s on %d pages", found, pages))
		} else {
			bar.Set(pages, fmt.Sprintf("searching: found %s, read %d of %d (%d%%)", found, p.Read, p.Candidates, 100*int64(p.Read)/int64(p.Candidates)))
		}
	})
}

// noteExactKey names the links whose key is the text of a search, which may take long to reach them.
func noteExactKey(ctx context.Context, s *remote.Session, query client.LinkQuery) error {
	links, err := search.Exact(ctx, s, query)
	for _, link := range links {
		fmt.Fprintf(s.Stderr, "exact key: %s leads to %s\n", display.Printable(link.Name()), display.Printable(link.URL))
	}
	return err
}
