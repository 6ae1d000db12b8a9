package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newVisits() *cobra.Command {
	f := &remote.Flags{}
	return registerInDomain(f, cli.NewGroup("visits", "Show visits over time and by country", newVisitsShow(f), newVisitsDelete(f)))
}

const byCountry = "country"

var visitViews = []string{client.ByDay, client.ByHour, byCountry}

// visitsShow is the command 'kgs visits show'.
type visitsShow struct {
	query        client.VisitQuery
	by, tag      string
	unknown, csv bool
}

func newVisitsShow(f *remote.Flags) *cobra.Command {
	v := &visitsShow{}
	cmd := &cobra.Command{
		Use:   "show [KEY]",
		Short: "Show the visits of a link, a tag or all links",
		Long: `Show the visits of a link, of the links with a tag, of all links, or to unknown keys.

The cluster keeps 400 days and 192 hours, in UTC; both include bots. Countries cover all
time, leave out bots, and need 'kgs serve --geoip'. The first call for many links adds up
their visits, which takes a while with millions of links.`,
		Example: `  kgs visits show --last 7
  kgs links create https://go.dev/blog/ --alias go-news
  kgs visits show go-news --by hour
  kgs visits show --tag go --by country
  kgs visits show --unknown --csv`,
		Args: func(cmd *cobra.Command, keys []string) error { return v.check(cmd, keys, f.Format) },
		RunE: f.Run(v.run),
	}
	flags := cmd.Flags()
	flags.StringVar(&v.tag, "tag", "", "the links with this `TAG`")
	flags.BoolVar(&v.unknown, "unknown", false, "keys without a link")
	flags.StringVar(&v.by, "by", client.ByDay, "`UNIT` of the rows: day, hour or country")
	flags.IntVar(&v.query.Last, "last", 0, "number of days or hours (default: 30 days or 24 hours)")
	flags.Var((*timeFlag)(&v.query.Since), "since", "start at this `TIME` instead, such as 2027-01-31 (UTC) or 2027-01-31T12:00:00Z")
	flags.Var((*timeFlag)(&v.query.Before), "before", "end before this `TIME` (default: now)")
	flags.BoolVar(&v.csv, "csv", false, "print CSV")
	cli.CompleteFlag(cmd, "by", cobra.FixedCompletions(visitViews, cobra.ShellCompDirectiveNoFileComp))
	cli.CompleteFlag(cmd, "tag", f.CompleteFirst(completeTags))
	return cmd
}

func (v *visitsShow) check(cmd *cobra.Command, keys []string, format cli.Format) error {
	switch given := cmd.Flags().Changed; {
	case len(keys) > 1 || len(keys) == 1 && (given("tag") || v.unknown) || given("tag") && v.unknown:
		return cli.UsageError(cmd, "want only one of KEY, --tag and --unknown")
	case given("tag") && v.tag == "":
		return cli.UsageError(cmd, "--tag is empty: name a tag, or leave it out")
	case given("last") && (v.query.Last < 1 || given("since")):
		return cli.UsageError(cmd, "--last %d: want 1 or more, and no --since", v.query.Last)
	case !slices.Contains(visitViews, v.by):
		return cli.UsageError(cmd, "--by %s: want day, hour or country", v.by)
	case v.by == byCountry && slices.ContainsFunc([]string{"last", "since", "before"}, given):
		return cli.UsageError(cmd, "countries are counted for all time: leave out --last, --since and --before")
	case v.csv && format == cli.FormatJSON:
		return cli.UsageError(cmd, "want either --csv or JSON")
	}
	return nil
}

func (v *visitsShow) run(ctx context.Context, s *remote.Session, keys []string) error {
	report, err := v.read(ctx, s.Client, keys)
	if err != nil {
		return err
	}
	if len(keys) == 0 {
		defer v.elsewhere().note(ctx, s)
	}
	if v.by == byCountry && len(report.AllTime.Countries) == 0 {
		fmt.Fprintln(s.Stderr, "No country is known. Nodes need --geoip for that, and bots are left out.")
	}
	switch {
	case !v.csv:
		return s.Out.Print(report, func(t *display.Table) { v.draw(t, report) })
	case v.by == byCountry:
		_, err = s.Out.W.Write(report.CountriesCSV())
	default:
		_, err = s.Out.W.Write(report.PeriodsCSV())
	}
	return cli.Local(err)
}

func (v *visitsShow) elsewhere() omission {
	return omission{unit: "visit", withoutLinks: v.unknown, count: func(ctx context.Context, c *client.Client, _ client.Domain) (int, error) {
		report, err := v.read(ctx, c, nil)
		if v.by == byCountry {
			return report.AllTime.Visits - report.AllTime.Bots, err
		}
		return report.Visits, err
	}}
}

func (v *visitsShow) read(ctx context.Context, c *client.Client, keys []string) (client.VisitReport, error) {
	if v.by != byCountry {
		v.query.Interval = v.by
	}
	switch {
	case len(keys) > 0:
		return c.LinkVisits(ctx, keys[0], v.query)
	case v.unknown:
		return c.UnknownVisits(ctx, v.query)
	}
	return c.Visits(ctx, v.tag, v.query)
}

func (v *visitsShow) draw(t *display.Table, report client.VisitReport) {
	t.Head(strings.ToUpper(v.by), "VISITS")
	if v.by == byCountry {
		for _, country := range report.AllTime.Countries {
			t.Row(country.Name, country.Visits)
		}
		return
	}
	layout := time.DateOnly
	if v.by == client.ByHour {
		layout += " 15:04 UTC"
	}
	for _, p := range report.Periods {
		t.Row(p.Start.UTC().Format(layout), p.Visits)
	}
	t.Row("total", report.Visits)
}

var unknownElsewhere = omission{unit: "visit", withoutLinks: true, count: func(ctx context.Context, c *client.Client, _ client.Domain) (int, error) {
	report, err := c.UnknownVisits(ctx, client.VisitQuery{Last: 1})
	return report.AllTime.Visits, err
}}

func newVisitsDelete(f *remote.Flags) *cobra.Command {
	var unknown bool
	cmd := &cobra.Command{
		Use:     "delete [KEY]",
		Short:   "Delete the counted visits of a link, or to unknown keys",
		Long:    "Delete the counted visits of a link, or to unknown keys. The link stays, and its visits still\ncount towards its visit limit.",
		Example: "  kgs visits delete go-news\n  kgs visits delete --unknown",
		Args: func(cmd *cobra.Command, keys []string) error {
			if len(keys) > 1 || unknown == (len(keys) == 1) {
				return cli.UsageError(cmd, "want either one KEY or --unknown")
			}
			return nil
		},
		RunE: f.Run(func(ctx context.Context, s *remote.Session, keys []string) (err error) {
			var deleted int
			if unknown {
				deleted, err = s.DeleteUnknownVisits(ctx)
			} else {
				deleted, err = s.DeleteLinkVisits(ctx, keys[0])
			}
			if err != nil {
				return err
			}
			if unknown {
				defer unknownElsewhere.note(ctx, s)
			}
			return s.Out.Print(map[string]int{"deleted": deleted}, func(t *display.Table) { t.Row("deleted", display.Plural(deleted, "visit")) })
		}),
	}
	cmd.Flags().BoolVar(&unknown, "unknown", false, "delete the visits to keys without a link")
	return cmd
}
