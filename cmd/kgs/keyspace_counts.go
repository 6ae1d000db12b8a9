package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
	// maxForecast keeps a forecast within a time.Duration, which ends at 292 years.
	maxForecast = 100 * year
)

func newKeyspaceStats(f *remote.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "stats [NAME]",
		Short: "Show how many keys of a key space are issued and left (default: the key space \"default\")",
		Long: `Show how many keys a key space has issued, how many are left, and how long they last at the
rate of the past week. Its definition and the details follow. These counts add up to its size:

  issued        received by callers or links, and not returned
  left          can still be issued; buffered ones are in the leader's memory
  returned      are left again after 25 hours; the row waiting says when
  lost          were in the memory of a leader that crashed
  burned        given up by a restore, a recovery or a floor
  excluded      by 'kgs keys exclude'
  blocked keys  found to contain a blocked word
  aliases       chosen as the alias of a link

The rows generated, unused and used count the positions in the key tables.`,
		Example:           `  kgs keyspace stats`,
		Args:              cli.Args("[NAME]"),
		ValidArgsFunction: f.CompleteFirst(completeAllKeyspaces),
		RunE: f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
			k, err := s.Keyspace(ctx, cmp.Or(s.Cmd.Flags().Arg(0), "default"))
			if err != nil {
				return err
			}

			err = s.Out.Print(k, func(t *display.Table) { keyspaceStatsRows(t, k) })
			warnIfLow(s, k)
			return err
		}),
	}
}

// keyspaceStatsRows names each row only once, because scripts find rows by their names.
func keyspaceStatsRows(t *display.Table, k client.Keyspace) {
	t.Row("name", k.Name)
	t.Row("issued", atMost(k.Issued, issuedDoubt(k)))
	t.Row("left", atMost(k.Left, leftDoubt(k)))
	t.Row("lasts", lasts(k))
	definitionRows(t, k)

	t.Row("generated", k.Generated)
	t.Row("unused", k.Unused)
	t.Row("used", k.Used)
	t.Row("  returned", k.Returned)
	t.Row("  buffered", k.Buffered)
	t.Row("  lost", k.Lost)
	t.Row("burned", k.Burned)
	t.Row("excluded", k.Excluded)
	t.Row("blocked keys", k.BlockedKeys)
	t.Row("aliases", k.Aliases)
	t.Row("sum", sumOfCounts(k))
	t.Row("keys/s", fmt.Sprintf("%.1f", k.Rate))
	t.Row("exhausted", strings.Replace(exhaustion(k), tooEarly, "unknown", 1)) // the row lasts says why
	t.RowIf(comeback(k) != "", "waiting", comeback(k))

	if c := k.Codes; c != nil {
		t.Row("codes", c.Issued)
		t.Row("  redeemed", c.Redeemed)
		t.Row("  revoked", c.Revoked)
		t.Row("redemptions", c.Redemptions)
	}
}

// sumOfCounts shows how the counts add up to the size.
func sumOfCounts(k client.Keyspace) string {
	total := k.Issued + k.Left
	text := fmt.Sprintf("%d issued + %d left", k.Issued, k.Left)
	if k.Buffered > 0 {
		text += fmt.Sprintf(" (%d of them buffered)", k.Buffered)
	}

	add := func(count uint64, name string) {
		if count > 0 {
			total += count
			text += fmt.Sprintf(" + %d %s", count, name)
		}
	}
	add(k.Returned, "returned")
	add(k.Lost, "lost")
	add(k.Burned, "burned")
	add(k.Excluded, "excluded")
	add(k.BlockedKeys, "blocked")
	if k.Aliases == 1 {
		add(1, "alias")
	} else {
		add(k.Aliases, "aliases")
	}
	return fmt.Sprintf("%s = %d", text, total)
}

// issuedDoubt says why Issued is only an upper bound, or returns "".
func issuedDoubt(k client.Keyspace) string {
	if k.IssuedUncertain == 0 {
		return ""
	}
	return fmt.Sprintf("an older release counted %d of them, and included burned keys, blocked keys and aliases", k.IssuedUncertain)
}

// leftDoubt says why Left is only an upper bound, or returns "".
func leftDoubt(k client.Keyspace) string {
	if k.Blocked == 0 || k.Left == 0 {
		return ""
	}
	return "kgs finds the keys with blocked words only when it reaches them"
}

func atMost(count uint64, doubt string) string {
	if doubt == "" {
		return fmt.Sprint(count)
	}
	return fmt.Sprintf("at most %d: %s", count, doubt)
}

// bound is atMost in one word.
func bound(count uint64, doubt string) string {
	if doubt == "" {
		return fmt.Sprint(count)
	}
	return fmt.Sprint("<=", count)
}

// noteBounds explains the <= in a row of the list.
func noteBounds(w io.Writer, k client.Keyspace) {
	if doubt := issuedDoubt(k); doubt != "" {
		fmt.Fprintf(w, "note: %s: the issued keys are %s\n", k.Name, atMost(k.Issued, doubt))
	}
	if doubt := leftDoubt(k); doubt != "" {
		fmt.Fprintf(w, "note: %s: the keys left are %s\n", k.Name, atMost(k.Left, doubt))
	}
}

// warnIfLow prints a warning if a key space in use has at most a quarter of its keys left.
func warnIfLow(s *remote.Session, k client.Keyspace) {
	if k.Retired || k.Size == 0 || k.Left > k.Size/4 {
		return
	}

	state := "no key is left"
	if k.Left > 0 {
		percent := math.Floor(1000*float64(k.Left)/float64(k.Size)) / 10
		state = fmt.Sprintf("only %d of %d keys are left (%g%%)", k.Left, k.Size, percent)
	}
	if back := comeback(k); back != "" {
		state += "; " + back
	}

	grow := s.Connection.Command(shelltext.KeyspaceCommand("update", k.Name, "--grow"))
	advice := fmt.Sprintf("create another key space, or allow longer keys with '%s'", grow)
	if k.Grows {
		advice = "the next ones will be one character longer"
	} else if k.GrowthBlocked != "" {
		advice = "create another key space, because this one cannot grow"
	}
	fmt.Fprintf(s.Stderr, "warning: %s: %s; %s\n", k.Name, state, advice)
}

// comeback says how many returned keys come back, and when. It returns "" if none wait.
func comeback(k client.Keyspace) string {
	if k.LastBackAt.IsZero() {
		return ""
	}

	back := fsm.Comeback{Keys: k.Returned, First: k.FirstBackAt, Last: k.LastBackAt}
	return back.Describe(time.Now())
}

// forecast returns the time until no key is left. ok is false if that is not in sight.
func forecast(k client.Keyspace) (left time.Duration, ok bool) {
	if k.ExhaustedInSeconds == nil || *k.ExhaustedInSeconds > maxForecast.Seconds() {
		return 0, false
	}
	return time.Duration(*k.ExhaustedInSeconds * float64(time.Second)), true
}

// isTooEarly reports whether the rate comes from less than a day of use. A few keys in the first
// minute would predict an early end. The web UI has the same rule in keyspace-parts.js.
func isTooEarly(k client.Keyspace) bool {
	consumed := k.Issued - k.IssuedUncertain + k.Lost + k.BlockedKeys + k.Aliases
	return k.Rate > 0 && float64(consumed)/k.Rate < day.Seconds()
}

// roughly returns a duration in the largest unit of which it has at least two.
func roughly(d time.Duration) (count int, unit string) {
	switch {
	case d >= 2*year:
		return int(d / year), "year"
	case d >= 2*day:
		return int(d / day), "day"
	case d >= 2*time.Hour:
		return int(d / time.Hour), "hour"
	case d >= 2*time.Minute:
		return int(d / time.Minute), "minute"
	}
	return max(int(d/time.Second), 1), "second"
}

// lasts says for how long the keys last, and at which rate.
func lasts(k client.Keyspace) string {
	left, inSight := forecast(k)
	rate := fmt.Sprintf("at %s a day", display.Plural(int(math.Ceil(k.Rate*day.Seconds())), "key"))

	var text string
	switch {
	case k.Retired:
		return "retired"
	case k.Left == 0 && k.Grows:
		return "no key of this length is left; longer ones follow"
	case k.Left == 0:
		return "no key is left"
	case isTooEarly(k):
		return "too early to say: a forecast needs a day of use"
	case inSight:
		text = display.Plural(roughly(left)) + " " + rate
	case k.Rate > 0:
		return "over 100 years " + rate
	default:
		return "unknown: no key was issued recently"
	}

	if k.Grows {
		text += ", then longer keys"
	}
	return text
}

// lastsBriefly is lasts in one word.
func lastsBriefly(k client.Keyspace) string {
	left, inSight := forecast(k)
	switch {
	case k.Retired:
		return "retired"
	case k.Left == 0 && k.Grows:
		return "grows"
	case k.Left == 0:
		return "empty"
	case isTooEarly(k):
		return "unknown"
	case inSight:
		count, unit := roughly(left)
		return fmt.Sprint(count, strings.Replace(unit[:1], "m", "min", 1)) // m could mean months
	case k.Rate > 0:
		return ">100y"
	}

	return "unknown"
}

// tooEarly is the exhaustion of a key space that has had less than a day of use.
const tooEarly = "too early to say"

// exhaustion describes when the last key will be used at the current rate.
func exhaustion(k client.Keyspace) string {
	left, inSight := forecast(k)

	var text string
	switch {
	case k.Retired:
		return "not in sight"
	case k.Left == 0:
		text = "now"
	case isTooEarly(k):
		return tooEarly
	case !inSight:
		return "not in sight"
	case left >= 2*day:
		text = fmt.Sprintf("in %d days", left/day)
	default:
		text = "in " + left.Round(time.Second).String()
	}

	if k.Grows {
		text += ", then longer keys"
	}
	return text
}
