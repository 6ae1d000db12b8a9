// Package importer is 'kgs links import': it creates a link for each row of a file, and never a second one if the
// import runs again.
//
// Package linkfile parses the rows. Each row without an alias gets an idempotency key that is derived from its
// content, so the cluster recognizes it in a later run. A few batches are in flight at a time, and their results
// are reported in the order of the file.
package importer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/linkfile"
	"github.com/kgs-cluster/kgs/internal/rowkey"
)

const (
	defaultTimeout = 60 * time.Second // for a batch
	clockTimeout   = 5 * time.Second
)

// options are the flags of an import.
type options struct {
	from        string // the format; "" detects it
	keepCodes   bool
	keepDomains bool
	domain      string // of rows that have none
	rejects     string // path; "": none
	anew        bool
	salt        string // mixed into the rows' idempotency keys, so that they differ from those of other imports
	timeout     time.Duration
	reserved    []string // words that cannot be aliases
}

// NewCommand returns 'kgs links import'. reserved are the words that nodes refuse as aliases.
func NewCommand(f *remote.Flags, reserved []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Create links from a file",
		Long: `Create a link from every row of FILE ("-" for stdin). The format is detected from the
start of the file. If that is ambiguous, nothing is imported: set --from.

  jsonl    {"url": "https://...", "alias"?, "title"?, "tags"?: [...], "redirect"?,
           "expires_at"?, "not_before"?, "max_visits"?, "forward_query"?, "rules"?,
           "password"?}, or the output of 'kgs links export'; also as an array
  csv      the same fields as columns in any order, with a header row; tags as a;b
  urls     one URL per line
  shlink, yourls, bitly
           their exports, API answers and database tables

Exports of Dub, Kutt, Polr, Rebrandly, Short.io, tiny.cc and TinyURL are detected, too.

Links from 'kgs links export' keep their keys. Links of other services keep their short
codes with --keep-codes; for Bitly, the custom code is preferred. Rows whose code is already
in use, or cannot be a key, are refused. Creation dates, visits and owners are not imported.
Links from Shlink forward query parameters, unless the file says otherwise.
Links of an export keep their domains, those of other files with --keep-domains. The
domains must exist. Rows without one go to --domain.

For every link, this prints KEY<TAB>URL, or the link with --format json, in the order of
the file. Refused rows are printed to stderr with line number and reason. --rejects also
writes them to a file in the format of FILE with an additional column reason: correct that
file and import it. The previous content of that file is kept in a copy. The exit code is 2
if rows were refused.

If an import is interrupted, run it again. Rows that were already imported in the last 24
hours create no second link, even if their order has changed; rows with a key never do.
The summary says how many links existed before. Links that were deleted since are created
again. --anew creates new links for all rows. If that is interrupted, it prints the
--idempotency-key with which to continue. The cluster remembers 10 million rows; more than
that in 24 hours are refused.`,
		Example: `  kgs links import urls.txt > keys.tsv
  kgs links import --from shlink --keep-codes --rejects rejects.csv short_urls.csv
  kgs links import rejects.csv --from shlink --keep-codes       # once corrected
  mysql --batch -e 'select * from yourls_url' yourls | kgs links import --keep-codes -
  kgs links export --to csv > links.csv && kgs links import links.csv --addr http://other:8080`,
		Args:              cli.Args("FILE"),
		ValidArgsFunction: cli.CompleteFile,
	}
	o := options{reserved: reserved}
	flags := cmd.Flags()
	flags.StringVar(&o.from, "from", "", "format of FILE: "+strings.Join(linkfile.Formats, ", ")+" (default: detected)")
	cli.CompleteFlag(cmd, "from", cobra.FixedCompletions(linkfile.Formats, cobra.ShellCompDirectiveNoFileComp))
	flags.BoolVar(&o.keepCodes, "keep-codes", false, "use the short codes of another service as keys")
	flags.BoolVar(&o.keepDomains, "keep-domains", false, "use the domains of another service's short links; add them first")
	flags.StringVar(&o.rejects, "rejects", "", "`FILE` to write refused rows to, with the reasons")
	flags.BoolVar(&o.anew, "anew", false, "also create links for rows that were imported in the last 24 hours")
	flags.StringVar(&o.salt, "idempotency-key", "", "continue the interrupted import with --anew that printed this `KEY`")
	flags.DurationVar(&o.timeout, "timeout", defaultTimeout, "for each batch of 1,000 rows, including retries")
	run := f.Run(func(ctx context.Context, s *remote.Session, args []string) error {
		in, size, err := cli.Open(s.Cmd, args[0])
		if err != nil {
			return cli.Local(err)
		}
		defer in.Close()
		return importFile(ctx, s, in, size, o)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if o.from != "" && !slices.Contains(linkfile.Formats, o.from) {
			return cli.UsageError(cmd, "--from: %s: want %s", o.from, strings.Join(linkfile.Formats, ", "))
		}
		if sameFile(args[0], cmd.InOrStdin(), o.rejects) {
			return cli.UsageError(cmd, "--rejects %s: this is the file to import", o.rejects)
		}
		if o.anew && o.salt == "" {
			o.salt = rand.Text()
		}
		f.Timeout = o.timeout
		if f.Domain != client.AllDomains {
			o.domain = f.Domain
		}
		f.Domain = client.AllDomains // each row names its own
		return run(cmd, args)
	}
	return cmd
}

// sameFile reports whether the input, which may be stdin, is the file at the other path.
func sameFile(path string, stdin io.Reader, other string) bool {
	stat := func() (os.FileInfo, error) { return os.Stat(path) }
	if path == "-" {
		file, ok := stdin.(*os.File)
		if !ok {
			return false
		}
		stat = file.Stat
	}
	in, err := stat()
	if err != nil || !in.Mode().IsRegular() {
		return false
	}
	out, err := os.Stat(other)
	return err == nil && os.SameFile(in, out)
}

// importFile imports the rows of in. size is -1 if it is unknown.
func importFile(ctx context.Context, s *remote.Session, in io.Reader, size int64, o options) error {
	if file, isFile := in.(io.ReadSeeker); isFile && size >= 0 {
		err := linkfile.CheckEncoding(file)
		if _, seekErr := file.Seek(0, io.SeekStart); err != nil || seekErr != nil {
			return cli.Local(errors.Join(err, seekErr))
		}
	}
	counted := &countingReader{r: in}
	entries, err := linkfile.Open(counted, linkfile.Options{Format: o.from, KeepCodes: o.keepCodes, KeepDomains: o.keepDomains, Domain: o.domain})
	if err != nil {
		return cli.Local(err)
	}
	notes := func() {
		for _, note := range entries.Notes() {
			fmt.Fprintln(s.Stderr, display.Printable(note))
		}
	}
	notes()
	report := newReporter(s, size, o)
	if o.rejects != "" {
		if report.rejects, err = createRejects(o.rejects, entries); err != nil {
			return cli.Local(err)
		}
	}
	began, err := clusterTime(ctx, s)
	if err != nil {
		return errors.Join(err, cli.Local(report.rejects.close()))
	}
	im := &importer{
		api: s.Client, timeout: o.timeout, keys: rowkey.New(o.salt), began: began,
		waiting: func(err error) { report.reportRetry(err, o.timeout) },
	}
	defer im.keys.Close()
	run := im.start(ctx, entries, counted.count.Load)
	if err = report.reportAll(ctx, run); run.isRead() {
		notes()
	}
	return errors.Join(err, cli.Local(report.rejects.close()))
}

// clusterTime returns the cluster's time, which new links get, and falls back to this machine's. It fails only if no
// address leads to a node.
func clusterTime(ctx context.Context, s *remote.Session) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	status, err := s.ClusterStatus(ctx)
	switch {
	case errors.Is(err, client.ErrUnreachable) && ctx.Err() == nil && !s.Cmd.Flags().Changed("timeout"):
		return time.Time{}, err
	case err != nil || status.Clock.Cluster.IsZero():
		return time.Now(), nil
	}
	return status.Clock.Cluster, nil
}

// countingReader counts the bytes read. Any goroutine may read the count.
type countingReader struct {
	r     io.Reader
	count atomic.Int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.count.Add(int64(n))
	return n, err
}
