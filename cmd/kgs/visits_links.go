package main

import (
	"context"
	"fmt"
	"io"
	"iter"
	"path"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/visitcsv"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

// linkReport is a command that prints links with their visits.
type linkReport struct {
	visitFlags
	selected  client.VisitQuery
	withTimes bool // the table has the first and the last visit
}

type visitedPages = iter.Seq2[client.VisitedLinks, error]

// attach gives a command its flags, and makes it print the pages that read returns.
func (r *linkReport) attach(f *remote.Flags, cmd *cobra.Command, read func(context.Context, *remote.Session) visitedPages) {
	r.register(f, cmd, "number of days (default 30)")
	cmd.Args = func(cmd *cobra.Command, args []string) (err error) {
		if r.selected, err = r.query(cmd, f.Format, false); err != nil {
			return err
		}
		return cli.Args()(cmd, args)
	}

	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
		if _, err := spanDomains(ctx, s); err != nil {
			return err
		}
		if err := waitForVisits(ctx, s); err != nil {
			return err
		}
		return r.print(s, read(ctx, s))
	})
}

func newVisitsTop(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "top",
		Short: "List the links with the most visits in a range",
		Long: `List the links with the most visits in a range of days: in the local time zone, without
bots, and of all domains, unless flags say otherwise.`,
		Example: "  kgs visits top --last 7\n  kgs visits top --tag go --limit 100 --tz Asia/Tokyo --csv",
	}
	r, limit := &linkReport{}, cmd.Flags().Int("limit", 10, "number of links, up to 1000")
	r.attach(f, cmd, func(ctx context.Context, s *remote.Session) visitedPages {
		return func(yield func(client.VisitedLinks, error) bool) { yield(s.TopLinks(ctx, r.tag, r.selected, *limit)) }
	})
	return cmd
}

func newVisitsLinks(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "links",
		Short: "List all links with their visits in a range",
		Long: `List all links by key, with their visits in a range of days: in the local time zone, without
bots, and of all domains, unless flags say otherwise. JSON has a line for each page of links.
The first and the last visit in the range are rounded down to a quarter of an hour.`,
		Example: "  kgs visits links --last 7 --csv\n  kgs visits links --tag go --visited",
	}

	var title *string
	var visited *bool
	addRecipientFlags(cmd, &title, &visited)

	r := &linkReport{withTimes: true}
	r.attach(f, cmd, func(ctx context.Context, s *remote.Session) visitedPages {
		r.selected.Title = title
		r.selected.Visited = visited
		return s.VisitedLinkPages(ctx, r.tag, r.selected)
	})
	return cmd
}

func (r *linkReport) print(s *remote.Session, pages visitedPages) error {
	var last client.VisitedLinks
	table, header, approximate := display.NewTable(s.Out.W), visitcsv.LinksHeader, 0
	isTable := !r.csv && !s.Out.JSON
	switch {
	case isTable && r.withTimes:
		table.Head("KEY", "VISITS", "ALL TIME", "URL", "TITLE", "FIRST VISIT", "LAST VISIT")
	case isTable:
		table.Head("KEY", "VISITS", "ALL TIME", "URL", "TITLE")
	}

	for page, err := range pages {
		if err != nil {
			return err
		}

		for _, l := range page.Links {
			approximate += l.Approximate
			if isTable {
				table.Row(r.cells(l)...)
			}
		}

		if r.csv {
			_, err = io.WriteString(s.Out.W, header+string(visitcsv.Links(page)))
		} else if s.Out.JSON {
			err = cli.WriteJSON(s.Out.W, page)
		}

		last = page
		header = ""
		if err != nil {
			return cli.Local(err)
		}
	}

	if isTable {
		if err := table.Flush(); err != nil {
			return cli.Local(err)
		}
		noteRange(s.Stderr, last.Since, last.Before, last.Zone, last.WithoutBots)
	}

	noteApproximate(s.Stderr, approximate)
	if last.Unranked > 0 {
		fmt.Fprintf(s.Stderr, "links with up to %s may be missing; 'kgs visits links' has all\n", display.Plural(last.Unranked, "visit"))
	}
	return nil
}

func (r *linkReport) cells(l client.VisitedLink) []any {
	cells := []any{path.Join(l.Domain, l.Key), l.Visits, l.AllTime, display.Free(l.URL), display.Free(l.Title)}
	if r.withTimes {
		cells = append(cells, timetext.Format(l.FirstVisit, minuteLayout), timetext.Format(l.LastVisit, minuteLayout))
	}
	return cells
}
