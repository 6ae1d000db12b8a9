package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/keyfile"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/interrupt"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const (
	excludeTimeout    = time.Minute // for one request
	excludeRetryPause = 500 * time.Millisecond
	// excludeInFlight lets a node decode one request while the cluster applies the one before.
	excludeInFlight = 2
)

// excludeOptions are the flags of 'kgs keys exclude'.
type excludeOptions struct {
	keyspace string
	column   string
	csv      bool
	timeout  time.Duration
}

func newKeysExclude(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "exclude FILE",
		Short: "Never issue the keys in a file, such as those that another system has issued",
		Long: `Make sure that kgs never issues the keys in FILE ("-" for stdin). This works while the key
space serves, and needs the role admin. It cannot be undone. If the command is interrupted,
run it again.

FILE has one key per line, as databases and spreadsheets export them, and may be compressed
with gzip. Quotes, blanks, a header, and the frames of psql and mysql do no harm. In a table,
the command finds the column with the keys, or asks for --column.

The result counts the keys:

  new           excluded by this run
  known         excluded before, in FILE twice, or the alias of a link
  invalid       lines that are no keys of the key space, and so are not excluded
  maybe issued  keys that kgs may have issued before they were excluded

All keys of the last kind are listed; --csv prints only them. Look for duplicates of them in
your database. In a redeemable key space, they are now revoked.

The first invalid lines are printed to stderr. They change the exit code only if no line is
a key.`,
		Example: `  kgs keys exclude order-numbers.txt --keyspace orders
  kgs keys exclude orders.csv --column order_no --keyspace orders
  psql -c 'select order_no from orders' shop | kgs keys exclude - --keyspace orders`,
		Args:              cli.Args("FILE"),
		ValidArgsFunction: cli.CompleteFile,
	}

	var o excludeOptions
	addKeyspaceFlag(f, cmd, &o.keyspace)
	f.Format.RegisterCSV(cmd, &o.csv)
	cmd.Flags().StringVar(&o.column, "column", "", "`NAME` or number of the column with the keys (default: detected)")
	cmd.Flags().DurationVar(&o.timeout, "timeout", excludeTimeout, "for each request of 10,000 keys, including retries")

	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if o.csv && f.Format == cli.FormatJSON {
			return cli.UsageError(cmd, "want either --csv or JSON")
		}
		f.Timeout = o.timeout
		return cli.RefuseEmpty(cmd, "column")
	}
	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, args []string) error {
		return excludeFile(ctx, s, args[0], o)
	})
	return cmd
}

func excludeFile(ctx context.Context, s *remote.Session, path string, o excludeOptions) error {
	space, err := s.Keyspace(ctx, cmp.Or(o.keyspace, "default"))
	if err != nil {
		return err
	}
	s.Printed = true // a retry of the whole action could not read stdin again

	file, size, err := cli.Open(s.Cmd, path)
	if err != nil {
		return cli.Local(err)
	}
	defer file.Close()

	counted := &countingReader{r: file}
	source, err := keyfile.Open(counted, keyfile.FormOf(space), o.column)
	if err != nil {
		return cli.Local(fmt.Errorf("nothing was excluded: %w", err))
	}

	if o.keyspace == "" { // keys of another form often fit this one too
		fmt.Fprintln(s.Stderr, `note: without --keyspace, the keys are excluded from the key space "default"`)
	}
	for _, note := range source.Notes() {
		fmt.Fprintf(s.Stderr, "note: %s\n", note)
	}

	run := &excludeRun{
		session:  s,
		keyspace: space.Name,
		timeout:  o.timeout,
		source:   source,
		file:     counted,
		bar:      display.NewProgress(s.Stderr, size),
		report:   newExcludeReport(s, space, o.csv),
	}
	return run.finish(run.excludeAll(ctx))
}

// excludeRun sends the keys of a file, and reports the results in the order of the file.
type excludeRun struct {
	session  *remote.Session
	keyspace string
	timeout  time.Duration
	source   *keyfile.Reader
	file     *countingReader
	bar      display.Progress
	report   *excludeReport

	lastLine int // up to which all keys are excluded
}

// excludeBatch is the lines of one request.
type excludeBatch struct {
	keys     []string
	lines    []int           // of keys
	faulty   []keyfile.Entry // not sent, because they are no keys of any key space
	lastLine int
	offset   int64 // bytes of the file that have been read
	readErr  error // what followed these lines; io.EOF after the last one

	done   chan struct{} // closed when result or err is set
	result client.Exclusion
	err    error
}

// excludeAll returns nil when it has excluded the whole file.
func (r *excludeRun) excludeAll(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer r.bar.Clear()

	began := time.Now()
	batches := make(chan *excludeBatch, excludeInFlight-1) // this function holds one more
	go r.readAndSend(ctx, batches)

	for b := range batches {
		<-b.done
		if ctx.Err() != nil && (b.err != nil || b.readErr != io.EOF) {
			break
		}
		if b.err != nil {
			return b.err
		}

		if len(b.result.MaybeIssued) > 0 {
			r.bar.Clear()
		}
		if err := r.report.add(b); err != nil {
			return cli.Local(err)
		}
		r.lastLine = max(r.lastLine, b.lastLine)

		if b.readErr == io.EOF {
			return nil
		}
		if b.readErr != nil {
			return cli.Local(b.readErr)
		}

		lines := r.report.lines()
		r.bar.Set(b.offset, fmt.Sprintf("%d keys, %.0f/s", lines, float64(lines)/time.Since(began).Seconds()))
	}
	return cli.Local(errors.New("interrupted"))
}

// readAndSend starts the request of each batch as soon as the channel has room for it.
func (r *excludeRun) readAndSend(ctx context.Context, batches chan<- *excludeBatch) {
	defer close(batches)

	for {
		b := r.readBatch()
		select {
		case batches <- b:
		case <-ctx.Done():
			return
		}

		go func() {
			defer close(b.done)
			b.result, b.err = r.send(ctx, b.keys)
		}()
		if b.readErr != nil {
			return
		}
	}
}

func (r *excludeRun) readBatch() *excludeBatch {
	b := &excludeBatch{done: make(chan struct{})}
	for len(b.keys)+len(b.faulty) < client.MaxExclude {
		entry, err := r.source.Next()
		if err != nil {
			b.readErr = err
			break
		}

		b.lastLine = entry.Line
		if entry.Fault != "" {
			b.faulty = append(b.faulty, entry)
			continue
		}
		b.keys = append(b.keys, entry.Text)
		b.lines = append(b.lines, entry.Line)
	}

	b.offset = r.file.count
	return b
}

// send excludes keys, and retries until the timeout. The client alone would give up before a
// cluster has restarted.
func (r *excludeRun) send(ctx context.Context, keys []string) (client.Exclusion, error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()

	for {
		result, err := r.session.Exclude(ctx, r.keyspace, keys)
		if !isTransient(err) || !interrupt.Sleep(ctx, excludeRetryPause) {
			return result, err
		}
	}
}

// isTransient reports whether a request that is safe to repeat may succeed later.
func isTransient(err error) bool {
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Retryable() {
		return true
	}
	return errors.Is(err, client.ErrUnreachable) || errors.Is(err, client.ErrOutcomeUnknown)
}

// finish prints the result, and returns the error of the command. err is that of excludeAll.
func (r *excludeRun) finish(err error) error {
	switch {
	case err != nil && r.lastLine == 0:
		return fmt.Errorf("%w; until the command succeeds, kgs may still issue the keys", err)
	case err != nil:
		printErr := r.report.print(nil) // the source may still be in use
		err = fmt.Errorf("%w; the keys up to line %d are excluded: run the command again for the rest", err, r.lastLine)
		return errors.Join(err, printErr)
	case r.report.lines() == 0:
		return cli.Local(errors.New("nothing was excluded: the file has no keys; check the export that wrote it"))
	case r.report.lines() == r.report.Invalid:
		r.report.warnOfInvalid(r.source.Hints())
		return cli.Local(fmt.Errorf("nothing was excluded: no line is a key of the key space %q; "+
			"'kgs keyspace stats %[1]s' shows the form of its keys", r.keyspace))
	}
	return r.report.print(r.source.Hints())
}

// countingReader counts the bytes that it has read.
type countingReader struct {
	r     io.Reader
	count int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.count += int64(n)
	return n, err
}
