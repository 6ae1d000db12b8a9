package importer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shortener/linkfile"
)

// reporter prints the results of an import.
type reporter struct {
	links *bufio.Writer
	json  bool
	began time.Time

	mu    sync.Mutex // guards the output
	notes io.Writer
	bar   display.Progress
	waits bool // the note about retries was printed

	rejects *rejects // nil without --rejects

	imported, refused, failed int
	unknown                   int      // rows that may or may not be imported
	existed                   int      // imported links that existed before this run
	aliases                   int      // imported links whose key is from the file
	last                      int      // last line reported
	done                      int      // line up to which all rows are imported or refused
	reserved                  []string // aliases that are reserved words, with their lines
	rerunAdvice               string
	advicePrefix              string // precedes rerunAdvice if a node refused a whole batch
}

func newReporter(s *remote.Session, size int64, o options) *reporter {
	rerunAdvice := "run it again; no link is created twice"
	if o.salt != "" {
		rerunAdvice = fmt.Sprintf("run it again with --idempotency-key %s instead of --anew; no link is created twice", o.salt)
	}

	return &reporter{
		rerunAdvice: rerunAdvice,
		links:       bufio.NewWriter(s.Out.W),
		json:        s.Out.JSON,
		notes:       s.Stderr,
		bar:         display.NewProgress(s.Stderr, size),
		began:       time.Now(),
	}
}

// reportAll reports each batch in order, then the summary.
func (r *reporter) reportAll(ctx context.Context, run *pipeline) error {
	for {
		b, more := nextBatch(ctx, run.batches)
		if !more {
			r.printSummary()
			return r.markUnknown(r.outcome(ctx, run))
		}
		if b != nil {
			<-b.done
		}
		if b == nil || ctx.Err() != nil && b.err != nil {
			r.printSummary()
			return r.interruptedError()
		}
		if err := r.reportBatch(b); err != nil {
			return r.markUnknown(cli.Local(fmt.Errorf("%w; once that is fixed, %s", err, r.rerunAdvice)))
		}
	}
}

// markUnknown gives err the exit code of an unknown outcome if any row has one.
func (r *reporter) markUnknown(err error) error {
	if r.unknown > 0 {
		return cli.Unknown(err)
	}
	return err
}

// nextBatch returns the next batch, or nil if ctx ends first: a read from stdin may block forever.
func nextBatch(ctx context.Context, batches <-chan *batch) (b *batch, more bool) {
	select {
	case b, more = <-batches:
		return b, more
	default:
	}
	select {
	case b, more = <-batches:
		return b, more
	case <-ctx.Done():
		return nil, true
	}
}

func (r *reporter) interruptedError() error {
	if r.done == 0 {
		return fmt.Errorf("interrupted: no line is known to be imported, but some may be; %s", r.rerunAdvice)
	}
	return fmt.Errorf("interrupted: all lines up to %d are imported, and some later ones may be; %s", r.done, r.rerunAdvice)
}

// outcome returns the error of the import as a whole.
func (r *reporter) outcome(ctx context.Context, run *pipeline) error {
	var unresolved []string
	if r.failed > 0 {
		unresolved = append(unresolved, display.Plural(r.failed, "row")+" "+hasFailed)
	}
	if r.unknown > 0 {
		unresolved = append(unresolved, display.Plural(r.unknown, "row")+" "+isUnknown)
	}

	failed := strings.Join(unresolved, ", ")
	refused := display.Plural(r.refused, "row") + " were refused"
	if r.refused == 1 {
		refused = "1 row was refused"
	}

	switch {
	case ctx.Err() != nil && (run.readErr != nil || !run.complete):
		return r.interruptedError()
	case errors.Is(run.readErr, linkfile.ErrNoLinks), run.readErr != nil && r.last == 0:
		return cli.Local(run.readErr)
	case run.readErr != nil:
		return cli.Local(fmt.Errorf("after line %d: %w; once that is fixed, %s", r.last, run.readErr, r.rerunAdvice))
	case !run.complete:
		return fmt.Errorf("%s, rows after line %d were not tried, %s; %s%s", failed, r.last, refused, r.advicePrefix, r.rerunAdvice)
	case len(unresolved) > 0:
		return fmt.Errorf("%s, %s; %s%s", failed, refused, r.advicePrefix, r.rerunAdvice)
	case r.refused > 0 && r.rejects != nil:
		return fmt.Errorf("%s: correct %s and import that file", refused, r.rejects.path)
	case r.refused > 0:
		return fmt.Errorf("%s; with --rejects FILE, such rows are written to a file that you can correct and import", refused)
	}

	return nil
}

// reportRetry prints why the import is retrying, the first time only.
func (r *reporter) reportRetry(err error, timeout time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waits {
		return
	}
	r.waits = true
	r.bar.Clear()
	fmt.Fprintf(r.notes, "no answer yet, retrying for %s: %s\n", timeout, display.OneLine(remote.Explain(err)))
}

// reportBatch reports one batch. It fails only if it cannot write the output.
func (r *reporter) reportBatch(b *batch) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.bar.Clear()
	defer func() { r.bar.Set(b.read, display.LinkRate(r.imported, r.began)) }()

	r.last = b.rows[len(b.rows)-1].Line
	if b.err != nil {
		verdict := r.countUnresolved(b.err, len(b.rows))
		if !isRetryable(b.err) {
			r.advicePrefix = "once that is fixed, "
		}
		fmt.Fprintf(r.notes, "lines %d to %d %s: %s\n", b.rows[0].Line, r.last, verdict, display.OneLine(remote.Explain(b.err)))
		return nil
	}

	unresolved := map[string][]error{} // by verdict
	for i, row := range b.rows {
		fault := row.Fault
		if fault == nil {
			result := b.results[i]
			if result.unresolved {
				verdict := r.countUnresolved(result.err, 1)
				unresolved[verdict] = append(unresolved[verdict], result.err)
				continue
			}
			if result.err == nil {
				if err := r.reportLink(result); err != nil {
					return err
				}
				continue
			}
			fault = result.err
		}

		if err := r.reportRefusal(row, fault); err != nil {
			return err
		}
	}

	for _, verdict := range []string{hasFailed, isUnknown} {
		if errs := unresolved[verdict]; len(errs) > 0 {
			fmt.Fprintf(r.notes, "%d of the lines %d to %d %s: %s\n", len(errs), b.rows[0].Line, r.last, verdict, display.OneLine(remote.Explain(errs[0])))
		}
	}
	if r.failed+r.unknown == 0 {
		r.done = r.last
	}
	return r.links.Flush()
}

// The verdicts on rows that are neither imported nor refused.
const (
	hasFailed = "failed"
	isUnknown = "may or may not be imported"
)

// countUnresolved counts rows that another run must send again, and returns their verdict.
func (r *reporter) countUnresolved(err error, rows int) string {
	if errors.Is(err, client.ErrOutcomeUnknown) {
		r.unknown += rows
		return isUnknown
	}
	r.failed += rows
	return hasFailed
}

// maxShown limits the refusals that are printed with --rejects.
const maxShown = 20

func (r *reporter) reportRefusal(row linkfile.Row, fault error) error {
	r.refused++
	hasReservedAlias := row.Fault == nil && isReserved(row.Link.Alias)
	if hasReservedAlias {
		r.reserved = append(r.reserved, fmt.Sprintf("%s (line %d)", row.Link.Alias, row.Line))
	}

	switch {
	case hasReservedAlias && len(r.reserved) > 1: // the summary has them
	case r.rejects == nil || r.refused <= maxShown:
		fmt.Fprintf(r.notes, "line %d: %s\n", row.Line, display.OneLine(fault))
	case r.refused == maxShown+1:
		fmt.Fprintf(r.notes, "further refused rows are only in %s\n", r.rejects.path)
	}

	if r.rejects == nil {
		return nil
	}

	err := r.rejects.add(row, display.OneLine(fault))
	if r.rejects.count == 1 && r.rejects.kept != "" {
		fmt.Fprintf(r.notes, "the previous content of %s is now in %s\n", r.rejects.path, r.rejects.kept)
	}
	return err
}

func (r *reporter) reportLink(result rowResult) error {
	r.imported++
	if result.existed {
		r.existed++
	}
	if result.link.Alias {
		r.aliases++
	}
	if r.json {
		return cli.WriteJSON(r.links, result.link)
	}
	_, err := fmt.Fprintf(r.links, "%s\t%s\n", result.link.Name(), result.link.URL)
	return err
}

func (r *reporter) printSummary() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bar.Clear()
	r.printReserved()
	took := time.Since(r.began)
	fmt.Fprintf(r.notes, "imported %d, refused %d, %.1f s, %.0f links/s\n",
		r.imported, r.refused, took.Seconds(), float64(r.imported)/took.Seconds())
	if r.existed > 0 {
		fmt.Fprintf(r.notes, "%d of them existed before, from an earlier import; --anew creates new links for rows without a key\n", r.existed)
	}
}
