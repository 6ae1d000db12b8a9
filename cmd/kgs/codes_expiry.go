package main

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

func newCodesUpdate(f *remote.Flags) *cobra.Command {
	var take, expiresAt string
	var changes client.TakeChanges
	var once idempotency
	cmd := &cobra.Command{
		Use:   "update --take ID (--ttl DURATION | --expires-at TIME)",
		Short: "Change when a batch of codes expires",
		Long: `Change when the codes of a batch expire. This needs the role admin. Codes that have expired
become valid again, unless they are redeemed or revoked.`,
		Example: `  kgs codes takes --keyspace gifts
  kgs codes update --take ID --ttl 180d --keyspace gifts
  kgs codes update --take ID --expires-at never --keyspace gifts`,
		Args: cli.Args(),
	}
	cmd.Flags().StringVar(&take, "take", "", "`ID` of the batch, as 'kgs codes takes' shows it")
	cmd.Flags().DurationVar(&changes.TTL, "ttl", 0, "how long the codes are valid from now on, such as 24h or 90d")
	cmd.Flags().StringVar(&expiresAt, "expires-at", "", "`TIME` at which the codes expire, such as 2027-01-31 (0:00 UTC) or 2027-01-31T12:00:00Z, or never")
	once.register(cmd)

	cmd.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		switch given := cmd.Flags().Changed; {
		case take == "":
			return cli.UsageError(cmd, "set --take; 'kgs codes takes' shows the ids")
		case given("ttl") == given("expires-at"):
			return cli.UsageError(cmd, "want either --ttl or --expires-at")
		case given("ttl") && changes.TTL <= 0:
			return cli.UsageError(cmd, "--ttl %s: want more than 0, or --expires-at never", changes.TTL)
		case given("ttl"):
			return nil
		case expiresAt == "never" || expiresAt == "": // 'kgs links update' takes "" for never
			changes.NoExpiry = true
			return nil
		}

		if changes.ExpiresAt, err = timetext.ParseTime(expiresAt); err != nil {
			return cli.UsageError(cmd, "--expires-at %q: %v, or never", expiresAt, err)
		}
		return nil
	}

	cmd.RunE = inKeyspace(f, cmd, func(ctx context.Context, s *remote.Session, keyspace string, _ []string) error {
		updated, err := s.UpdateTake(ctx, keyspace, take, changes, once.option())
		if err != nil {
			return once.explain(err)
		}

		noteMidnight(s)
		return s.Out.Print(updated, func(t *display.Table) {
			t.Row("take", updated.Take)
			t.Row("codes", updated.Codes)
			t.Row("expires", describeExpiry(updated.ExpiresAt, time.Now()))
		})
	})
	return cmd
}

// noteExpiry says when the codes of a new batch expire, because a ttl of 6m is easily meant as
// six months.
func noteExpiry(s *remote.Session, codes client.Keys, terms client.CodeTerms) {
	// A cluster that is not fully upgraded does not report the time.
	at := codes.ExpiresAt
	if at.IsZero() {
		at = terms.ExpiresAt
	}
	if at.IsZero() && terms.TTL > 0 {
		at = time.Now().Add(terms.TTL)
	}

	if !at.IsZero() {
		fmt.Fprintf(s.Stderr, "note: the codes of batch %s expire at %s\n", codes.Take, describeExpiry(at, time.Now()))
	}
}

// describeExpiry returns a text such as "2027-01-31 12:06:00 CET, in 6 minutes", or "never" for
// the zero time.
func describeExpiry(at, now time.Time) string {
	if at.IsZero() {
		return "never"
	}

	moment := at.Local().Format(time.DateTime + " MST")
	in := func(count float64, unit string) string {
		return moment + ", in " + display.Plural(int(math.Round(count)), unit)
	}

	// A time.Duration would end after 292 years.
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	switch seconds := float64(at.UnixMilli()-now.UnixMilli()) / 1000; {
	case seconds <= 0:
		return moment + ", which has passed"
	case seconds < 2*minute:
		return in(seconds, "second")
	case seconds < 2*hour:
		return in(seconds/minute, "minute")
	case seconds < 2*day:
		return in(seconds/hour, "hour")
	default:
		return in(seconds/day, "day")
	}
}
