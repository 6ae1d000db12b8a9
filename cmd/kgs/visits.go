package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/visitcsv"
)

func newVisits() *cobra.Command {
	f := &remote.Flags{}
	return registerInDomain(f, cli.NewGroup("visits", "Show visits over time, by origin and by link", newVisitsShow(f), newVisitsTop(f), newVisitsLinks(f), newVisitsDelete(f)))
}

const byCountry = "country"

var visitViews = append([]string{client.ByDay, client.ByHour}, visitcsv.Kinds...)

// visitsShow is the command 'kgs visits show'.
type visitsShow struct {
	visitFlags
	by      string
	unknown bool

	selected client.VisitQuery
	allTime  bool // countries without a range
}

func newVisitsShow(f *remote.Flags) *cobra.Command {
	v := &visitsShow{}
	cmd := &cobra.Command{
		Use:   "show [KEY]",
		Short: "Show the visits of a link, a tag or all links",
		Long: `Show the visits of a link, of the links with a tag, of all links, or to unknown keys.

The cluster keeps 400 days and 192 hours. The report is in the local time zone and leaves out
bots, unless you add --tz or --bots. The table of a tag also says how many links were visited.

Countries, referrers, browsers and systems never include bots, and cover whole days in UTC.
Countries need 'kgs serve --geoip', and cover all time unless you choose a range.`,
		Example: `  kgs visits show --last 7
  kgs links create https://go.dev/blog/ --alias go-news
  kgs visits show go-news --by hour --tz Asia/Tokyo
  kgs visits show --tag go --by referrer
  kgs visits show --unknown --csv`,
		Args: func(cmd *cobra.Command, keys []string) error { return v.check(cmd, keys, f.Format) },
		RunE: f.Run(v.run),
	}

	v.register(f, cmd, "number of days or hours (default: 30 days or 24 hours)")
	cmd.Flags().BoolVar(&v.unknown, "unknown", false, "keys without a link")
	cmd.Flags().StringVar(&v.by, "by", client.ByDay, "`UNIT` of the rows: day, hour, country, referrer, browser or system")
	cli.CompleteFlag(cmd, "by", cobra.FixedCompletions(visitViews, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

func (v *visitsShow) byTime() bool { return v.by == client.ByDay || v.by == client.ByHour }

func (v *visitsShow) check(cmd *cobra.Command, keys []string, format cli.Format) (err error) {
	given := cmd.Flags().Changed
	switch {
	case len(keys) > 1 || len(keys) == 1 && (given("tag") || v.unknown) || given("tag") && v.unknown:
		return cli.UsageError(cmd, "want only one of KEY, --tag and --unknown")
	case !slices.Contains(visitViews, v.by):
		return cli.UsageError(cmd, "--by %s: want day, hour, country, referrer, browser or system", v.by)
	case !v.byTime() && v.bots:
		return cli.UsageError(cmd, "bots are not counted by %s: leave out --bots", v.by)
	case !v.byTime() && v.by != byCountry && v.unknown:
		return cli.UsageError(cmd, "unknown keys are not counted by %s: want day, hour or country", v.by)
	}

	v.allTime = v.by == byCountry && !slices.ContainsFunc([]string{"last", "since", "before"}, given)
	v.selected, err = v.query(cmd, format, !v.byTime())
	return err
}

func (v *visitsShow) run(ctx context.Context, s *remote.Session, keys []string) error {
	if len(keys) == 0 && !v.unknown { // the other reports never lag
		if err := waitForVisits(ctx, s); err != nil {
			return err
		}
	}

	report, err := v.read(ctx, s.Client, keys)
	if err != nil {
		return err
	}

	if len(keys) == 0 {
		defer v.elsewhere().note(ctx, s)
	}
	if v.tag != "" && !v.csv && !s.Out.JSON {
		defer noteReach(ctx, s, v.tag)
	}
	defer v.note(s, report)

	switch {
	case !v.csv:
		return s.Out.Print(report, func(t *display.Table) { v.draw(t, report) })
	case v.allTime:
		_, err = s.Out.W.Write(report.CountriesCSV())
	case v.byTime():
		_, err = s.Out.W.Write(report.PeriodsCSV())
	default:
		_, err = s.Out.W.Write(visitcsv.Details(report.Details, v.by))
	}

	return cli.Local(err)
}

// noteReach says how many links with a tag were visited. The report is complete without that, so a failure is only
// a warning.
func noteReach(ctx context.Context, s *remote.Session, tag string) {
	reach, err := s.Reach(ctx, tag)
	switch {
	case err != nil:
		fmt.Fprintf(s.Stderr, "warning: the visited links were not counted: %s\n", display.OneLine(err))
	case reach.Links == 1:
		fmt.Fprintf(s.Stderr, "%d of 1 link was visited\n", reach.Visited)
	default:
		fmt.Fprintf(s.Stderr, "%s of %s links were visited\n", display.Thousands(reach.Visited), display.Thousands(reach.Links))
	}
}

// note tells what the output covers.
func (v *visitsShow) note(s *remote.Session, report client.VisitReport) {
	isTable, d := !v.csv && !s.Out.JSON, report.Details
	switch {
	case v.allTime:
		if isTable {
			fmt.Fprintln(s.Stderr, "all time, without bots")
		}
	case !v.byTime():
		if isTable {
			noteRange(s.Stderr, d.Since, d.Before, "UTC", true)
		}
		if slices.Contains(d.Inexact, v.by) {
			noteInexact(s.Stderr, v.by)
		}
		if d.Undescribed > 0 {
			fmt.Fprintf(s.Stderr, "not included: %s from before the upgrade; 'kgs links stats' has all time\n", display.Plural(d.Undescribed, "visit"))
		}
	default:
		if isTable {
			noteRange(s.Stderr, report.Since, report.Before, report.Zone, report.WithoutBots)
		}
		noteApproximate(s.Stderr, report.Approximate)
	}

	if v.by == byCountry && len(report.AllTime.Countries) == 0 {
		fmt.Fprintln(s.Stderr, "No country is known. Nodes need --geoip for that, and bots are left out.")
	}
}

func (v *visitsShow) elsewhere() omission {
	return omission{
		unit:         "visit",
		withoutLinks: v.unknown,
		count: func(ctx context.Context, c *client.Client, _ client.Domain) (int, error) {
			switch report, err := v.read(ctx, c, nil); {
			case v.allTime:
				return report.AllTime.Visits - report.AllTime.Bots, err
			case v.byTime():
				return report.Visits, err
			default:
				return report.Details.Visits, err
			}
		},
	}
}

func (v *visitsShow) read(ctx context.Context, c *client.Client, keys []string) (client.VisitReport, error) {
	query := v.selected
	if v.byTime() {
		query.Interval = v.by
	}
	switch {
	case len(keys) > 0:
		return c.LinkVisits(ctx, keys[0], query)
	case v.unknown:
		return c.UnknownVisits(ctx, query)
	}
	return c.Visits(ctx, v.tag, query)
}

func (v *visitsShow) draw(t *display.Table, report client.VisitReport) {
	t.Head(strings.ToUpper(v.by), "VISITS")
	if !v.byTime() {
		names := visitcsv.Names(report.Details, v.by)
		if v.allTime {
			names = report.AllTime.Countries
		}
		for _, n := range names {
			t.Row(n.Name, n.Visits)
		}
		return
	}

	layout := time.DateOnly
	if v.by == client.ByHour && v.selected.Zone == "" {
		layout += " 15:04 UTC"
	} else if v.by == client.ByHour {
		layout += " 15:04 -07:00" // the offset tells a repeated hour apart
	}

	for _, p := range report.Periods {
		t.Row(p.Start.Format(layout), p.Visits)
	}
	t.Row("total", report.Visits)
}

var unknownElsewhere = omission{
	unit:         "visit",
	withoutLinks: true,
	count: func(ctx context.Context, c *client.Client, _ client.Domain) (int, error) {
		report, err := c.UnknownVisits(ctx, client.VisitQuery{Last: 1})
		return report.AllTime.Visits, err
	},
}

func newVisitsDelete(f *remote.Flags) *cobra.Command {
	var unknown bool
	var question *cli.Question
	cmd := &cobra.Command{
		Use:   "delete [KEY]",
		Short: "Delete the counted visits of a link, or to unknown keys",
		Long: `Delete the counted visits of a link, or to unknown keys. The link stays, and its visits still
count towards its visit limit. If you have typed the command, it counts them and asks first.`,
		Example: "  kgs visits delete go-news\n  kgs visits delete --unknown",
		Args: func(cmd *cobra.Command, keys []string) error {
			if len(keys) > 1 || unknown == (len(keys) == 1) {
				return cli.UsageError(cmd, "want either one KEY or --unknown")
			}
			return nil
		},
		RunE: f.Run(func(ctx context.Context, s *remote.Session, keys []string) (err error) {
			if question.IsDue() {
				if err := confirmDeleteVisits(ctx, s, question, keys); err != nil {
					return err
				}
			}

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

			return s.Out.Print(map[string]int{"deleted": deleted}, func(t *display.Table) {
				t.Row("deleted", display.Plural(deleted, "visit"))
			})
		}),
	}

	cmd.Flags().BoolVar(&unknown, "unknown", false, "delete the visits to keys without a link")
	question = cli.NewQuestion(cmd)
	return cmd
}

// confirmDeleteVisits asks if there are visits to delete. keys has the key of the link, or is empty
// for the unknown keys.
func confirmDeleteVisits(ctx context.Context, s *remote.Session, question *cli.Question, keys []string) (err error) {
	var report client.VisitReport
	target := "unknown keys"
	if len(keys) == 0 {
		report, err = s.UnknownVisits(ctx, client.VisitQuery{Last: 1})
	} else {
		target = keys[0]
		report, err = s.LinkVisits(ctx, target, client.VisitQuery{Last: 1})
	}
	if err != nil || report.AllTime.Visits == 0 {
		return err
	}

	visits := display.Plural(report.AllTime.Visits, "visit")
	return question.Ask(fmt.Sprintf("Delete the statistics of %s to %s for good?", visits, target), "nothing was deleted")
}
