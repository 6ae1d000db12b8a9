package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newLinks() *cobra.Command {
	f := &clientFlags{}
	return f.registerInDomain(newGroup("links", "Create, show, change, delete, import and export short links",
		newLinksCreate(f), newLinksGet(f), newLinksStats(f), newLinksUpdate(f), newLinksBulkUpdate(f), newLinksList(f), newLinksDelete(f),
		newLinksImport(f), newLinksExport(f), newLinksWatch(f)))
}

func newLinksCreate(f *clientFlags) *cobra.Command {
	var link client.NewLink
	var secret passwordFlags
	cmd := &cobra.Command{
		Use:   "create URL",
		Short: "Create a short link",
		Long: `Create a short link with a new key or an alias. When the command succeeds, a majority of
the nodes has the link on disk.` + rulesHelp,
		Example: `  kgs links create https://go.dev/
  kgs links create https://go.dev/ --alias golang --title "The Go language" --tag go
  kgs links create https://go.dev/blog/ --ttl 24h --max-visits 100
  kgs links create https://go.dev/ --rule 'device=mobile https://go.dev/play/'`,
		Args: wantArgs("URL"),
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			text, err := secret.read(cmd)
			if text != nil {
				link.Password = *text
			}
			return err
		},
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			link.URL = args[0]
			created, err := s.CreateLink(ctx, link)
			if err != nil {
				return err
			}
			return s.printLink(created)
		}),
	}
	flags := cmd.Flags()
	flags.StringVar(&link.Alias, "alias", "", "the key to use instead of a generated one")
	flags.StringVar(&link.Key, "key", "", "a `KEY` that you took with 'kgs keys take'")
	flags.StringVar(&link.Receipt, "receipt", "", "the `RECEIPT` that came with the key; some key spaces require it")
	flags.StringVar(&link.Keyspace, "keyspace", "", "key space of the new or taken key (default: the key space \"default\")")
	flags.StringVar(&link.Title, "title", "", "title of the link")
	flags.StringArrayVar(&link.Tags, "tag", nil, "a tag; can be repeated")
	flags.IntVar(&link.Redirect, "redirect", 0, "redirect status: 301, 302, 307 or 308 (default 302)")
	flags.StringVar(&link.TTL, "ttl", "", "how long the link is valid, such as 24h")
	flags.Var((*instant)(&link.ExpiresAt), "expires-at", "`TIME` at which the link expires, such as 2027-01-31T12:00:00Z")
	flags.Var((*instant)(&link.NotBefore), "not-before", "`TIME` before which the link does not redirect")
	flags.IntVar(&link.MaxVisits, "max-visits", 0, "number of redirects after which the link stops working")
	flags.BoolVar(&link.ForwardQuery, "forward-query", false, "append the query of the request to the target URL")
	flags.Var((*ruleList)(&link.Rules), "rule", "conditions and the URL for visitors who meet them; can be repeated")
	secret.register(cmd)
	flags.BoolVar(&link.FindIfExists, "find-if-exists", false, "return an existing link with the same URL and options, if there is one")
	return cmd
}

// instant is a flag with a time.
type instant time.Time

func (t *instant) Type() string { return "TIME" }

func (t *instant) String() string {
	if time.Time(*t).IsZero() {
		return ""
	}
	return time.Time(*t).Format(time.RFC3339)
}

func (t *instant) Set(text string) error {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return fmt.Errorf("want date, time and time zone, such as %s", time.Now().AddDate(0, 1, 0).UTC().Format(time.RFC3339))
	}
	*t = instant(at)
	return nil
}

func newLinksGet(f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:     "get KEY",
		Short:   "Show a link",
		Example: `  kgs links get golang`,
		Args:    wantArgs("KEY"),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			link, err := s.GetLink(ctx, args[0])
			if err != nil {
				return err
			}
			return s.printLink(link)
		}),
	}
}

func newLinksStats(f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "stats KEY",
		Short: "Show the visits of a link",
		Long: `Show the visits of a link: in total, on each of the last days (UTC), and by referring host,
browser, system and country. Visits are included about a second later. 'kgs visits show'
has hours, other ranges and CSV.`,
		Example: `  kgs links stats golang`,
		Args:    wantArgs("KEY"),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			stats, err := s.LinkStats(ctx, args[0])
			if err != nil {
				return err
			}
			return s.out.print(stats, func(t *table) {
				t.row("visits", stats.Visits)
				t.row("bots", stats.Bots)
				if !stats.LastVisit.IsZero() {
					t.row("last", when(stats.LastVisit))
				}
				for _, day := range stats.Days[max(0, len(stats.Days)-shownDays):] {
					t.row(day.Date, day.Visits)
				}
				for _, list := range []struct {
					title string
					names []client.NamedVisits
				}{{"from", stats.Referrers}, {"browser", stats.Browsers}, {"system", stats.Systems}, {"country", stats.Countries}} {
					for _, n := range list.names[:min(len(list.names), shownNames)] {
						t.row(list.title+" "+n.Name, n.Visits)
					}
				}
			})
		}),
	}
}

// How much of a link's visits the table shows. --format json shows everything.
const shownDays, shownNames = 14, 5

func newLinksUpdate(f *clientFlags) *cobra.Command {
	var url, title string
	var tags []string
	var redirect, maxVisits int
	var ttl, expiresAt, notBefore string
	var forward bool
	var rules []client.Rule
	var secret passwordFlags
	var version uint64
	cmd := &cobra.Command{
		Use:   "update KEY",
		Short: "Change a link's target, title, tags, redirect, limits, rules or password",
		Long: `Change the given properties of a link. "" removes a title, tags, rules or a time, and 0
removes a visit limit.` + rulesHelp,
		Example: `  kgs links update golang --url https://go.dev/doc/ --tag go --tag doc
  kgs links update golang --title ""`,
		Args: wantArgs("KEY"),
	}
	flags := cmd.Flags()
	flags.StringVar(&url, "url", "", "new target URL")
	flags.StringVar(&title, "title", "", "new title")
	flags.StringArrayVar(&tags, "tag", nil, "new tag, replacing all existing ones; can be repeated")
	flags.IntVar(&redirect, "redirect", 0, "redirect status: 301, 302, 307 or 308")
	flags.StringVar(&ttl, "ttl", "", "how long the link is valid from now on, such as 24h")
	flags.StringVar(&expiresAt, "expires-at", "", "`TIME` at which the link expires, such as 2027-01-31T12:00:00Z")
	flags.StringVar(&notBefore, "not-before", "", "`TIME` before which the link does not redirect")
	flags.IntVar(&maxVisits, "max-visits", 0, "number of redirects, counted from the link's creation, after which it stops working")
	flags.BoolVar(&forward, "forward-query", false, "append the query of the request to the target URL, or not with --forward-query=false")
	flags.Var((*ruleList)(&rules), "rule", "new redirect rule, replacing all existing ones; can be repeated")
	secret.register(cmd)
	flags.BoolVar(&secret.remove, "no-password", false, "remove the password")
	flags.Uint64Var(&version, "if-version", 0, "fail unless the link has this `VERSION`; a new link has 0")
	update := func(change client.LinkChange) action {
		return func(ctx context.Context, s *session, args []string) error {
			link, err := s.UpdateLink(ctx, args[0], change)
			if err != nil {
				return err
			}
			return s.printLink(link)
		}
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var change client.LinkChange
		if len(tags) == 1 && tags[0] == "" {
			tags = nil
		}
		given(flags, "url", &change.URL, &url)
		given(flags, "title", &change.Title, &title)
		given(flags, "tag", &change.Tags, &tags)
		given(flags, "redirect", &change.Redirect, &redirect)
		given(flags, "ttl", &change.TTL, &ttl)
		given(flags, "expires-at", &change.ExpiresAt, &expiresAt)
		given(flags, "not-before", &change.NotBefore, &notBefore)
		given(flags, "max-visits", &change.MaxVisits, &maxVisits)
		given(flags, "forward-query", &change.ForwardQuery, &forward)
		given(flags, "rule", &change.Rules, &rules)
		var err error
		if change.Password, err = secret.read(cmd); err != nil {
			return err
		}
		if change == (client.LinkChange{}) {
			return usageError(cmd, "nothing to change: give at least one of --url, --title, --tag, --redirect, --ttl, --expires-at, --not-before, --max-visits, --forward-query, --rule and the flags for the password")
		}
		given(flags, "if-version", &change.IfVersion, &version)
		return f.run(update(change))(cmd, args)
	}
	return cmd
}

// given sets a field if the flag was used.
func given[T any](flags *pflag.FlagSet, name string, field **T, value *T) {
	if flags.Changed(name) {
		*field = value
	}
}

func (s *session) printLink(link client.Link) error {
	return s.out.print(link, func(t *table) {
		t.row("key", link.Key)
		if link.Domain != "" {
			t.row("domain", link.Domain)
		}
		t.row("short url", link.ShortURL)
		t.row("url", link.URL)
		t.row("redirect", link.Redirect)
		t.row("created", when(link.CreatedAt))
		if !link.UpdatedAt.IsZero() {
			t.row("updated", when(link.UpdatedAt))
		}
		if link.Title != "" {
			t.row("title", link.Title)
		}
		if len(link.Tags) > 0 {
			t.row("tags", strings.Join(link.Tags, ", "))
		}
		if !link.NotBefore.IsZero() {
			t.row("not before", when(link.NotBefore))
		}
		if !link.ExpiresAt.IsZero() {
			t.row("expires", when(link.ExpiresAt))
		}
		if link.MaxVisits != 0 {
			t.row("visits", fmt.Sprintf("%d of %d", link.Visits, link.MaxVisits))
		}
		if link.ForwardQuery {
			t.row("query", "forwarded")
		}
		for i, rule := range link.Rules {
			t.row(fmt.Sprint("rule ", i+1), formatRule(rule))
		}
		if link.HasPassword {
			t.row("password", "required")
		}
		if link.Version != 0 {
			t.row("version", link.Version)
		}
	})
}
