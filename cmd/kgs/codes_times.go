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
	var batch string
	var changes client.TakeChanges
	var once idempotency
	cmd := &cobra.Command{
		Use:   "update --take ID [--not-before TIME] [--ttl DURATION | --expires-at TIME]",
		Short: "Change when a batch of codes starts or expires",
		Long: `Change when the codes of a batch start or expire. This needs the role admin. A start in the
future pauses the batch. With a later expiry, expired codes become valid again, unless they
are redeemed or revoked. 'kgs codes takes' shows the ids.`,
		Example: `  kgs codes update --take ID --ttl 180d --keyspace gifts
  kgs codes update --take ID --expires-at never --keyspace gifts
  kgs codes update --take ID --not-before 2030-11-29 --keyspace gifts
  kgs codes update --take ID --not-before now --keyspace gifts`,
		Args: cli.Args(),
	}
	cmd.Flags().StringVar(&batch, "take", "", "`ID` of the batch, as 'kgs codes takes' shows it")
	cmd.Flags().String("not-before", "", "`TIME` at which the codes become valid, or now")
	cmd.Flags().DurationVar(&changes.TTL, "ttl", 0, "how long the codes are valid from now on, such as 24h or 90d")
	cmd.Flags().String("expires-at", "", "`TIME` at which the codes expire, such as 2027-01-31T12:00:00Z, or never")
	once.register(cmd)

	cmd.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		switch given := cmd.Flags().Changed; {
		case batch == "":
			return cli.UsageError(cmd, "set --take; 'kgs codes takes' shows the ids")
		case !given("not-before") && !given("ttl") && !given("expires-at"):
			return cli.UsageError(cmd, "nothing to change: give --not-before, or either --ttl or --expires-at")
		case given("ttl") && given("expires-at"):
			return cli.UsageError(cmd, "want either --ttl or --expires-at")
		case given("ttl") && changes.TTL <= 0:
			return cli.UsageError(cmd, "--ttl %s: want more than 0, or --expires-at never", changes.TTL)
		}

		changes.NotBefore, changes.NoStart, err = parseTimeChange(cmd, "not-before", "now")
		if err != nil {
			return err
		}
		changes.ExpiresAt, changes.NoExpiry, err = parseTimeChange(cmd, "expires-at", "never")
		return err
	}

	cmd.RunE = inKeyspace(f, cmd, func(ctx context.Context, s *remote.Session, keyspace string, _ []string) error {
		updated, err := s.UpdateTake(ctx, keyspace, batch, changes, once.option())
		if err != nil {
			return once.explain(err)
		}

		return s.Out.Print(updated, func(t *display.Table) {
			t.Row("take", updated.Take)
			t.Row("codes", updated.Codes)
			t.RowIf(!updated.NotBefore.IsZero(), "not before", describeTime(updated.NotBefore, time.Now()))
			t.Row("expires", describeTime(updated.ExpiresAt, time.Now()))
		})
	})
	return cmd
}

// parseTimeChange reads a flag that has a new time, or the word that removes the time. "" removes
// it too, as in 'kgs links update'. Both results are zero if the flag was not given.
func parseTimeChange(cmd *cobra.Command, name, word string) (at time.Time, remove bool, err error) {
	flag := cmd.Flag(name)
	text := flag.Value.String()
	if text == word || text == "" {
		return time.Time{}, flag.Changed, nil
	}

	at, err = timetext.ParseTime(text)
	if err != nil {
		return time.Time{}, false, cli.UsageError(cmd, "--%s %q: %v, or %s", name, text, err, word)
	}
	return at, false, nil
}

// noteTimes prints when the voucher codes of a new batch start and expire, so that the user notices a
// mistake. For example, a user may mean a date as local time, or a ttl of 6m as six months.
func noteTimes(s *remote.Session, codes client.Keys) {
	if !codes.NotBefore.IsZero() {
		fmt.Fprintf(s.Stderr, "note: the codes of batch %s are valid from %s\n", codes.Take, describeTime(codes.NotBefore, time.Now()))
	}

	if !codes.ExpiresAt.IsZero() {
		fmt.Fprintf(s.Stderr, "note: the codes of batch %s expire at %s\n", codes.Take, describeTime(codes.ExpiresAt, time.Now()))
	}
}

// describeTime returns a text such as "2027-01-31 12:06:00 CET, in 6 minutes", or "never" for
// the zero time.
func describeTime(at, now time.Time) string {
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
