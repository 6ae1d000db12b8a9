package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newKeyspaceList(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List key spaces, with the keys that are issued and left",
		Long: `List the key spaces: how many keys each has issued, how many are left, and how long they
last at the rate of the past week. <= marks a number that is an upper bound. A warning
names each key space that has a quarter of its keys left, or less.

A pipe or a file gets plain numbers, and the columns of --wide without FORM.
'kgs help keyspace stats' explains them.`,
		Example: `  kgs keyspace list
  kgs keyspace list --all --wide`,
		Args: cli.Args(),
	}

	all := cmd.Flags().Bool("all", false, "list the retired key spaces too")
	wide := cmd.Flags().Bool("wide", false, "show all columns on a terminal")
	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
		spaces, err := s.AllKeyspaces(ctx)
		if err != nil {
			return err
		}

		listed := slices.DeleteFunc(slices.Clone(spaces), func(k client.Keyspace) bool {
			return k.Retired && !*all
		})
		err = s.Out.Print(map[string]any{"keyspaces": listed}, func(t *display.Table) {
			switch {
			case !display.IsTerminal(s.Out.W):
				keyspaceRowsForScripts(t, listed)
			case *wide:
				wideKeyspaceRows(t, listed)
			default:
				briefKeyspaceRows(t, listed)
			}
		})

		// The voucher codes of a retired key space should still work, so this warning covers all.
		s.WarnLostRedemptions(spaces)
		s.WarnPaused(spaces...)
		for _, k := range listed {
			if !s.Out.JSON {
				noteBounds(s.Stderr, k)
			}
			if k.Suspension != "" && !k.Retired {
				fmt.Fprintf(s.Stderr, "warning: %s is suspended after a disaster; %s\n", k.Name, suspendedText(k))
			}
			warnIfLow(s, k)
		}
		return err
	})

	return cmd
}

// keyspaceRowsForScripts keeps spaces out of all cells but the last, so that scripts can find a
// column by its heading.
func keyspaceRowsForScripts(t *display.Table, spaces []client.Keyspace) {
	t.Head("NAME", "ISSUED", "LEFT", "LASTS", "LENGTH", "SIZE", "UNUSED", "USED", "BUFFERED", "LOST", "KEYS/S", "EXHAUSTED")
	for _, k := range spaces {
		t.Row(k.Name, bound(k.Issued, issuedDoubt(k)), bound(k.Left, leftDoubt(k)), lastsBriefly(k),
			k.Length, k.Size, k.Unused, k.Used, k.Buffered, k.Lost, fmt.Sprintf("%.1f", k.Rate), exhaustion(k))
	}
}

func briefKeyspaceRows(t *display.Table, spaces []client.Keyspace) {
	t.Head("NAME", "FORM", "ISSUED", "LEFT", "LASTS")
	for _, k := range spaces {
		t.Row(k.Name, display.Free(describeForm(k)),
			groupedBound(k.Issued, issuedDoubt(k)), groupedBound(k.Left, leftDoubt(k)), lastsBriefly(k))
	}
}

func wideKeyspaceRows(t *display.Table, spaces []client.Keyspace) {
	t.Head("NAME", "FORM", "ISSUED", "LEFT", "LASTS", "LENGTH", "SIZE", "UNUSED", "USED", "BUFFERED", "LOST", "KEYS/S", "EXHAUSTED")
	for _, k := range spaces {
		t.Row(k.Name, describeForm(k),
			groupedBound(k.Issued, issuedDoubt(k)), groupedBound(k.Left, leftDoubt(k)), lastsBriefly(k),
			k.Length, humanize.Comma(int64(k.Size)), humanize.Comma(int64(k.Unused)), humanize.Comma(int64(k.Used)),
			humanize.Comma(int64(k.Buffered)), humanize.Comma(int64(k.Lost)),
			fmt.Sprintf("%.1f", k.Rate), exhaustion(k))
	}
}

// describeForm says what the keys look like, such as "V- + 10 crockford32 + check".
func describeForm(k client.Keyspace) string {
	alphabet := "of " + k.Alphabet
	for name, chars := range keyspace.Alphabets {
		if chars == k.Alphabet {
			alphabet = name
		}
	}

	form := fmt.Sprint(k.Length, " ", alphabet)
	if k.Prefix != "" {
		form = k.Prefix + " + " + form
	}
	if k.Check {
		form += " + check"
	}
	if k.NoLeadingZero {
		form += ", no leading 0"
	}
	return form
}

// groupedBound is bound with separators in the number.
func groupedBound(count uint64, doubt string) string {
	if doubt == "" {
		return humanize.Comma(int64(count))
	}
	return "<=" + humanize.Comma(int64(count))
}
