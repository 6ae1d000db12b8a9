package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/timezone"
)

// visitFlags are the flags that all reports of visits have.
type visitFlags struct {
	tag, zone     string
	since, before zonedTime
	last          int
	bots, csv     bool
}

// zonedTime is a flag for a time or a date. It keeps its text, because the start of a date
// depends on another flag.
type zonedTime string

func (t *zonedTime) Type() string   { return "TIME" }
func (t *zonedTime) String() string { return string(*t) }

func (t *zonedTime) Set(text string) error {
	*t = zonedTime(text)
	_, err := timezone.ParseTime(text, time.UTC)
	return err
}

// in returns the zero time if the flag is not set.
func (t *zonedTime) in(zone *time.Location) time.Time {
	at, _ := timezone.ParseTime(string(*t), zone) // Set has checked it
	return at
}

func (v *visitFlags) register(f *remote.Flags, cmd *cobra.Command, last string) {
	flags := cmd.Flags()
	flags.StringVar(&v.tag, "tag", "", "the links with this `TAG`")
	flags.IntVar(&v.last, "last", 0, last)
	flags.Var(&v.since, "since", "start at this `TIME` instead, such as 2027-01-31 or 2027-01-31T12:00:00Z")
	flags.Var(&v.before, "before", "end before this `TIME` (default: now)")
	flags.StringVar(&v.zone, "tz", "", "the time `ZONE` of days and dates, such as Asia/Tokyo, UTC or local")
	flags.BoolVar(&v.bots, "bots", false, "include the visits of bots")
	f.Format.RegisterCSV(cmd, &v.csv)
	cli.CompleteFlag(cmd, "tag", f.CompleteFirst(completeTags))
}

// query checks the flags. Without --bots, the result leaves out bots. Without --tz, it asks for the
// local zone, unless inUTC is true.
func (v *visitFlags) query(cmd *cobra.Command, format cli.Format, inUTC bool) (q client.VisitQuery, err error) {
	given, zone := cmd.Flags().Changed, time.UTC
	switch {
	case given("tag") && v.tag == "":
		return q, cli.UsageError(cmd, "--tag is empty: name a tag, or leave it out")
	case given("last") && (v.last < 1 || given("since")):
		return q, cli.UsageError(cmd, "--last %d: want 1 or more, and no --since", v.last)
	case v.csv && format == cli.FormatJSON:
		return q, cli.UsageError(cmd, "want either --csv or JSON")
	case v.zone == "local" || !given("tz") && !inUTC:
		zone = timezone.Local()
	case given("tz"):
		if zone, err = timezone.Load(v.zone); err != nil {
			return q, cli.UsageError(cmd, "--tz %s: %v", v.zone, err)
		}
	}

	q.Last = v.last
	if zone != time.UTC {
		q.Zone = zone.String()
	}

	q.Bots = client.ExcludeBots
	if v.bots {
		q.Bots = client.IncludeBots
	}

	q.Since, q.Before = v.since.in(zone), v.before.in(zone)
	return q, nil
}

// waitForVisits returns once reports include the visits that are in the cluster's log.
func waitForVisits(ctx context.Context, s *remote.Session) error {
	err := s.WaitForVisits(ctx)
	switch refusal, isRefused := errors.AsType[*client.Error](err); {
	case isRefused && refusal.Status == http.StatusNotFound && refusal.Code != client.CodeDomainNotFound: // the node runs 0.15.0
		fmt.Fprintln(s.Stderr, "warning: until all nodes are upgraded, the visits of the last two minutes may be missing")
	case err != nil:
		return fmt.Errorf("waiting for the latest visits: %w", err)
	}
	return nil
}

const minuteLayout = "2006-01-02 15:04"

// noteRange says which visits a table has.
func noteRange(w io.Writer, since, before time.Time, zone string, withoutBots bool) {
	bots := "with bots"
	if withoutBots {
		bots = "without bots"
	}
	fmt.Fprintf(w, "from %s until %s (%s), %s\n", since.Format(minuteLayout), before.Format(minuteLayout), zone, bots)
}

func noteApproximate(w io.Writer, visits int) {
	if visits > 0 {
		fmt.Fprintf(w, "approximate: %s from before the upgrade, which kgs only knows by day or hour in UTC, with their bots\n", display.Plural(visits, "visit"))
	}
}

func noteInexact(w io.Writer, kind string) {
	fmt.Fprintf(w, "inexact: not every %s had room, so counts can be too low; the missing visits are under %q\n", kind, client.OtherNames)
}
