package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/backup"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/shortener/importer"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

func newLinks() *cobra.Command {
	f := &remote.Flags{}
	return registerInDomain(f, cli.NewGroup("links", "Create, show, change, delete, import, export and restore short links",
		newLinksCreate(f), newLinksGet(f), newLinksStats(f), newLinksUpdate(f), newLinksBulkUpdate(f), newLinksPause(f), newLinksResume(f),
		newLinksRetarget(f), newLinksList(f), newLinksDelete(f),
		importer.NewCommand(f), newLinksExport(f), importer.NewRestoreCommand(f, &backup.Opener{}), newLinksWatch(f)))
}

func newLinksCreate(f *remote.Flags) *cobra.Command {
	var link client.NewLink
	var secret passwordFlags
	var once idempotency
	cmd := &cobra.Command{
		Use:   "create URL",
		Short: "Create a short link",
		Long: `Create a short link with a new key or an alias. When the command succeeds, a majority of
the nodes has the link on disk.` + expiryHelp + rulesHelp,
		Example: `  kgs links create https://go.dev/
  kgs links create https://go.dev/ --alias golang --title "The Go language" --tag go
  kgs links create https://go.dev/blog/ --ttl 24h --max-visits 100
  kgs links create https://go.dev/ --rule 'device=mobile https://go.dev/play/'`,
		Args: cli.Args("URL"),
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			text, err := secret.read(cmd)
			if text != nil {
				link.Password = *text
			}
			return err
		},
		RunE: f.Run(remote.Show(linkRows, func(ctx context.Context, s *remote.Session, args []string) (client.Link, error) {
			link.URL = args[0]
			made, err := s.CreateLink(ctx, link, once.option())
			warnWithoutGeoIP(ctx, s, made)
			noteDeletion(ctx, s, made)
			return made, once.explain(err)
		})),
	}

	flags := cmd.Flags()
	flags.StringVar(&link.Alias, "alias", "", "the key to use instead of a generated one")
	flags.StringVar(&link.Key, "key", "", "a `KEY` that you took with 'kgs keys take'")
	flags.StringVar(&link.Receipt, "receipt", "", "the `RECEIPT` that came with the key; the role write needs it")
	flags.StringVar(&link.Keyspace, "keyspace", "", "key space of the new or taken key (default: for a new key, that of the domain; otherwise \"default\")")
	flags.StringVar(&link.Title, "title", "", "title of the link")
	flags.StringArrayVar(&link.Tags, "tag", nil, "a tag; can be repeated")
	flags.IntVar(&link.Redirect, "redirect", 0, "redirect status: 301, 302, 307 or 308 (default 302)")
	flags.StringVar(&link.TTL, "ttl", "", "how long the link is valid, such as 24h or 90d")
	flags.Var((*timeFlag)(&link.ExpiresAt), "expires-at", "`TIME` at which the link expires, such as 2027-01-31T12:00:00Z")
	flags.Var((*timeFlag)(&link.NotBefore), "not-before", "`TIME` before which the link does not redirect")
	flags.IntVar(&link.MaxVisits, "max-visits", 0, "number of redirects after which the link stops working")
	flags.BoolVar(&link.Paused, "paused", false, "do not redirect until 'kgs links resume'")
	flags.BoolVar(&link.ForwardQuery, "forward-query", false, "append the query of the request to the target URL")
	flags.Var((*ruleList)(&link.Rules), "rule", "conditions and the URL for visitors who meet them; can be repeated")
	secret.register(cmd)
	flags.BoolVar(&link.FindIfExists, "find-if-exists", false, "return an existing link with the same URL and options, if there is one")
	once.register(cmd)
	return cmd
}

// timeFlag is a flag with a time.
type timeFlag time.Time

func (t *timeFlag) Type() string { return "TIME" }

func (t *timeFlag) String() string { return timetext.Format(time.Time(*t), time.RFC3339) }

func (t *timeFlag) Set(text string) error {
	at, err := timetext.ParseTime(text)
	*t = timeFlag(at)
	return err
}

func newLinksGet(f *remote.Flags) *cobra.Command {
	return &cobra.Command{
		Use:     "get KEY",
		Short:   "Show a link",
		Example: `  kgs links get golang`,
		Args:    cli.Args("KEY"),
		RunE: f.Run(remote.Show(linkRows, func(ctx context.Context, s *remote.Session, args []string) (client.Link, error) {
			link, err := s.GetLink(ctx, args[0])
			warnWithoutGeoIP(ctx, s, link)
			return link, err
		})),
	}
}

func newLinksStats(f *remote.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "stats KEY",
		Short: "Show the visits of a link",
		Long: `Show the visits of a link: in total, on each of the last days (UTC), and by referring host,
browser, system and country. Visits are included about a second later. 'kgs visits show'
has hours, other ranges and CSV.

The total and the days include bots. The other counts do not.`,
		Example: `  kgs links stats golang`,
		Args:    cli.Args("KEY"),
		RunE:    f.Run(showLinkStats),
	}
}

func showLinkStats(ctx context.Context, s *remote.Session, args []string) error {
	stats, err := s.LinkStats(ctx, args[0])
	if err != nil {
		return err
	}
	if err := s.Out.Print(stats, func(t *display.Table) { linkStatsRows(t, stats) }); err != nil || s.Out.JSON {
		return err
	}
	fmt.Fprintf(s.Stderr, "visits and days include bots; without bots: %s\n", display.Plural(stats.Visits-stats.Bots, "visit"))
	if slices.ContainsFunc(stats.Referrers, func(n client.NamedVisits) bool { return n.Name == client.OtherNames }) {
		noteInexact(s.Stderr, "referrer")
	}
	return nil
}

func linkStatsRows(t *display.Table, stats client.LinkStats) {
	t.Row("visits", stats.Visits)
	t.Row("bots", stats.Bots)
	t.RowIf(!stats.LastVisit.IsZero(), "last", display.Time(stats.LastVisit))
	for _, day := range stats.Days[max(0, len(stats.Days)-shownDays):] {
		t.Row(day.Date, day.Visits)
	}

	for _, list := range []struct {
		title string
		names []client.NamedVisits
	}{{"from", stats.Referrers}, {"browser", stats.Browsers}, {"system", stats.Systems}, {"country", stats.Countries}} {
		for _, n := range list.names[:min(len(list.names), shownNames)] {
			t.Row(list.title+" "+n.Name, n.Visits)
		}
	}
}

// How much of a link's visits the table shows. --format json shows everything.
const shownDays, shownNames = 14, 5

func newLinksUpdate(f *remote.Flags) *cobra.Command {
	var url, title, owner string
	var tags []string
	var redirect, maxVisits int
	var ttl, expiresAt, notBefore string
	var forward bool
	var rules []client.Rule
	var secret passwordFlags
	var version uint64
	cmd := &cobra.Command{
		Use:   "update KEY",
		Short: "Change a link's target, title, tags, owner, redirect, limits, rules or password",
		Long: `Change the given properties of a link. "" removes a title, tags, rules or a time, and 0
removes a visit limit.` + expiryHelp + rulesHelp,
		Example: `  kgs links update golang --url https://go.dev/doc/ --tag go --tag doc
  kgs links update golang --title ""`,
		Args: cli.Args("KEY"),
	}

	flags := cmd.Flags()
	flags.StringVar(&url, "url", "", "new target URL")
	flags.StringVar(&title, "title", "", "new title")
	flags.StringVar(&owner, "owner", "", "`NAME` of the new owner, or \"\" for none; needs the role editor")
	flags.StringArrayVar(&tags, "tag", nil, "new tag, replacing all existing ones; can be repeated")
	flags.IntVar(&redirect, "redirect", 0, "redirect status: 301, 302, 307 or 308")
	flags.StringVar(&ttl, "ttl", "", "how long the link is valid from now on, such as 24h or 90d")
	flags.StringVar(&expiresAt, "expires-at", "", "`TIME` at which the link expires, such as 2027-01-31T12:00:00Z")
	flags.StringVar(&notBefore, "not-before", "", "`TIME` before which the link does not redirect")
	flags.IntVar(&maxVisits, "max-visits", 0, "number of redirects after which the link stops working; the count starts at 0 if the link had no limit")
	flags.BoolVar(&forward, "forward-query", false, "append the query of the request to the target URL, or not with --forward-query=false")
	flags.Var((*ruleList)(&rules), "rule", "new redirect rule, replacing all existing ones; can be repeated")
	secret.register(cmd)
	flags.BoolVar(&secret.remove, "no-password", false, "remove the password")
	flags.Uint64Var(&version, "if-version", 0, "fail unless the link has this `VERSION`; a new link has 0")
	var change client.LinkChange
	cmd.RunE = f.Run(remote.Show(linkRows, func(ctx context.Context, s *remote.Session, args []string) (client.Link, error) {
		link, err := s.UpdateLink(ctx, args[0], change)
		warnWithoutGeoIP(ctx, s, link)
		if change.TTL != nil || change.ExpiresAt != nil {
			noteDeletion(ctx, s, link)
		}
		return link, err
	}))

	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if len(tags) == 1 && tags[0] == "" {
			tags = nil
		}

		change.URL = ifGiven(flags, "url", &url)
		change.Title = ifGiven(flags, "title", &title)
		change.Owner = ifGiven(flags, "owner", &owner)
		change.Tags = ifGiven(flags, "tag", &tags)
		change.Redirect = ifGiven(flags, "redirect", &redirect)
		change.TTL = ifGiven(flags, "ttl", &ttl)
		change.ExpiresAt = ifGiven(flags, "expires-at", &expiresAt)
		change.NotBefore = ifGiven(flags, "not-before", &notBefore)
		change.MaxVisits = ifGiven(flags, "max-visits", &maxVisits)
		change.ForwardQuery = ifGiven(flags, "forward-query", &forward)
		change.Rules = ifGiven(flags, "rule", &rules)
		var err error
		if change.Password, err = secret.read(cmd); err != nil {
			return err
		}
		if change == (client.LinkChange{}) {
			return cli.UsageError(cmd, "nothing to change: give at least one of --url, --title, --tag, --owner, --redirect, --ttl, --expires-at, --not-before, --max-visits, --forward-query, --rule and the flags for the password")
		}

		change.IfVersion = ifGiven(flags, "if-version", &version)
		return nil
	}

	return cmd
}

func linkRows(t *display.Table, link client.Link) {
	t.Row("key", link.Key)
	t.RowIf(link.Domain != "", "domain", link.Domain)
	t.Row("short url", link.ShortURL)
	t.Row("url", link.URL)
	t.Row("redirect", link.Redirect)
	t.Row("created", display.Time(link.CreatedAt))
	t.RowIf(!link.UpdatedAt.IsZero(), "updated", display.Time(link.UpdatedAt))
	t.RowIf(link.Owner != "", "owner", link.Owner)
	t.RowIf(link.CreatedBy != "", "created by", link.CreatedBy)
	t.RowIf(link.UpdatedBy != "", "updated by", link.UpdatedBy)
	t.RowIf(link.Title != "", "title", link.Title)
	t.RowIf(len(link.Tags) > 0, "tags", strings.Join(link.Tags, ", "))
	t.RowIf(!link.NotBefore.IsZero(), "not before", display.Time(link.NotBefore))
	t.RowIf(!link.ExpiresAt.IsZero(), "expires", display.Time(link.ExpiresAt))
	t.RowIf(!link.DeletesAt.IsZero(), "will be deleted", display.Time(link.DeletesAt))
	t.RowIf(link.Paused, "paused", "yes")
	t.RowIf(link.MaxVisits != 0, "visits", fmt.Sprintf("%d of %d", link.Visits, link.MaxVisits))
	t.RowIf(link.MaxVisits != 0, "visits left", max(link.MaxVisits-link.Visits, 0))
	t.RowIf(link.ForwardQuery, "query", "forwarded")
	for i, rule := range link.Rules {
		t.Row(fmt.Sprint("rule ", i+1), formatRule(rule))
	}
	t.RowIf(link.HasPassword, "password", "required")
	t.RowIf(link.Version != 0, "version", link.Version)

	state := stateCell(link)
	t.RowIf(state.Text != client.LinkActive, "state", state)
}

// ifGiven returns the value of a flag if it is on the command line, otherwise nil.
func ifGiven[T any](flags *pflag.FlagSet, name string, value *T) *T {
	if flags.Changed(name) {
		return value
	}
	return nil
}
