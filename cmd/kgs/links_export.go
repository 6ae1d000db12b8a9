package main

import (
	"bufio"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/linkfile"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newLinksExport(f *clientFlags) *cobra.Command {
	var to string
	var textKeys bool
	cmd := &cobra.Command{
		Use:   "export",
		Short: "Export all links as JSON lines or CSV, ordered by key",
		Long: `Export all links with all their properties as JSON lines or CSV, ordered by key. 'kgs links
import' creates the same links from either, with the same keys. In CSV, a text that a
spreadsheet would treat as a formula starts with a ', which the import removes. --format has
no effect on the export. Without --domain, it has the links of all domains.`,
		Example: `  kgs links export > links.jsonl
  kgs links export --to csv > links.csv`,
		Args: wantArgs(),
	}
	cmd.Flags().StringVar(&to, "to", "jsonl", "output format: jsonl or csv")
	cmd.Flags().BoolVar(&textKeys, "text-keys", false, "with --to csv: start each key with ', so that spreadsheets do not change keys such as 00123")
	run := f.run(func(ctx context.Context, s *session, _ []string) error {
		return exportLinks(ctx, s, to, textKeys)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if to != "jsonl" && to != "csv" {
			return usageError(cmd, "--to %s: want jsonl or csv", to)
		}
		if textKeys && to != "csv" {
			return usageError(cmd, "--text-keys needs --to csv")
		}
		return run(cmd, args)
	}
	return cmd
}

func exportLinks(ctx context.Context, s *session, to string, textKeys bool) error {
	withDomains, err := s.spanDomains(ctx)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(s.out.w, 256<<10) // about a page
	write, flush := func(link client.Link) error { return encodeLine(out, link) }, out.Flush
	if to == "csv" {
		write, flush = csvExport(out, textKeys, withDomains)
	}
	notes := s.cmd.ErrOrStderr()
	bar, began := newProgress(notes, -1), time.Now()
	count, withoutHash := 0, 0
	for page, err := range s.pagesWithHashes(ctx, client.LinkQuery{Limit: maxPage}) {
		if err != nil {
			bar.clear()
			return fmt.Errorf("after %d links: %w", count, err)
		}
		bar.clear()
		for _, link := range page.Links {
			if lacksHash(link) {
				withoutHash++
			}
			link.Version = 0 // means nothing elsewhere, and earlier builds could not import it
			if err := write(link); err != nil {
				return local(err)
			}
		}
		if err := flush(); err != nil {
			return local(err)
		}
		count += len(page.Links)
		s.printed = true
		bar.at(int64(count), linkRate(count, began))
	}
	bar.clear()
	fmt.Fprintf(notes, "exported %d links\n", count)
	if withoutHash > 0 {
		fmt.Fprintf(notes, "an import will refuse %s with a password: only the owner's write token or an admin token can export its hash\n", plural(withoutHash, "link"))
	}
	return nil
}

// exportColumns are the columns of an exported CSV file. The import reads them too.
var exportColumns = []string{"key", "url", "short_url", "alias", "title", "tags", "redirect",
	"created_at", "updated_at", "expires_at", "not_before", "max_visits", "visits", "owner", "forward_query", "rules", "has_password", "password_hash"}

// csvExport writes the header and returns functions that write links.
func csvExport(out *bufio.Writer, textKeys, withDomains bool) (write func(client.Link) error, flush func() error) {
	w := csv.NewWriter(out)
	row := func(domain string, cells []string) error {
		if withDomains { // earlier builds take a file with this column for one of Dub
			cells = append(cells, domain)
		}
		return w.Write(cells)
	}
	_ = row("domain", exportColumns) // flush returns the error
	write = func(l client.Link) error {
		if textKeys {
			l.Key = "'" + l.Key
		}
		return row(l.Domain, []string{l.Key, linkfile.InertURL(l.URL), l.ShortURL, strconv.FormatBool(l.Alias), linkfile.Inert(l.Title), linkfile.Inert(linkfile.JoinTags(l.Tags)), strconv.Itoa(l.Redirect),
			cellTime(l.CreatedAt), cellTime(l.UpdatedAt), cellTime(l.ExpiresAt), cellTime(l.NotBefore), cellCount(l.MaxVisits), cellCount(l.Visits), linkfile.Inert(l.Owner), cellFlag(l.ForwardQuery),
			linkfile.RulesCell(l.Rules), cellFlag(l.HasPassword), l.PasswordHash})
	}
	flush = func() error {
		w.Flush()
		return errors.Join(w.Error(), out.Flush())
	}
	return write, flush
}

func cellFlag(set bool) string {
	if !set {
		return ""
	}
	return "true"
}

func cellTime(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return at.Format(time.RFC3339Nano)
}

func cellCount(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}
