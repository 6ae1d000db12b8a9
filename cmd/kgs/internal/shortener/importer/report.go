package importer

import (
	"bufio"
	"cmp"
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
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// reporter prints the results of an import or a restore.
type reporter struct {
	explain func(error) error // adds advice
	words   wording
	links   *bufio.Writer
	json    bool
	began   time.Time

	mu    sync.Mutex // guards the output
	notes io.Writer
	bar   display.Progress
	waits bool // the note about retries was printed

	rejects  *rejects // nil without --rejects
	writeErr error    // the first of links or rejects

	imported, refused, failed int
	unknown                   int      // rows that may or may not be imported
	existed                   int      // imported links that existed before this run, and have not changed
	mayBeOwn                  int      // imported links that are from an earlier run, or from a repeated request of this one
	overwritten               int      // imported links that existed with other values
	differing                 int      // refused rows whose link a restore has left as it is
	newer                     int      // differing rows that have a later change than their link
	changes                   changes  // of the overwritten links
	newKeys                   newKeys  // imported links that this run has created under generated keys
	last                      string   // place of the last row reported
	done                      string   // place up to which all rows are imported or refused
	reserved                  []string // aliases that are reserved words, with their lines
	rerunAdvice               string
	advicePrefix              string // precedes rerunAdvice if a node refused a whole batch
}

func newReporter(s *remote.Session, size int64, words wording) *reporter {
	return &reporter{
		words:       words,
		rerunAdvice: "run it again; no link is created twice",
		links:       bufio.NewWriter(s.Out.W),
		json:        s.Out.JSON,
		notes:       s.Stderr,
		explain:     s.Explain,
		bar:         display.NewProgress(s.Stderr, size),
		began:       time.Now(),
	}
}

// reportAll reports each batch in order, then the summary. If the output fails, it still waits for the
// batches in flight, because only the summary tells what their links have lost.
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

		r.reportBatch(b)
		if r.writeErr != nil {
			run.stopped.Store(true)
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
	noun, participle := r.words.terms()
	if r.done == "" {
		return fmt.Errorf("interrupted: no %s is known to be %s, but some may be; %s", noun, participle, r.rerunAdvice)
	}
	return fmt.Errorf("interrupted: all %ss up to %s are %s, and some later ones may be; %s", noun, r.done, participle, r.rerunAdvice)
}

// refusedRows says how many rows were refused.
func (r *reporter) refusedRows() string {
	if r.refused == 1 {
		return "1 row was refused"
	}
	return display.Plural(r.refused, "row") + " were refused"
}

// outcome returns the error of the import as a whole.
func (r *reporter) outcome(ctx context.Context, run *pipeline) error {
	var unresolved []string
	if r.failed > 0 {
		unresolved = append(unresolved, display.Plural(r.failed, "row")+" "+hasFailed)
	}
	if r.unknown > 0 {
		unresolved = append(unresolved, display.Plural(r.unknown, "row")+" "+r.isUnknown())
	}

	failed := strings.Join(unresolved, ", ")
	refused := r.refusedRows()
	noun, _ := r.words.terms()

	switch {
	case r.writeErr != nil:
		return cli.Local(fmt.Errorf("%w; once that is fixed, %s", r.writeErr, r.rerunAdvice))
	case ctx.Err() != nil && (run.readErr != nil || !run.complete):
		return r.interruptedError()
	case errors.Is(run.readErr, linkfile.ErrNoLinks), run.readErr != nil && r.last == "":
		return cli.Local(run.readErr)
	case run.readErr != nil:
		return cli.Local(fmt.Errorf("after %s %s: %w; once that is fixed, %s", noun, r.last, run.readErr, r.rerunAdvice))
	case !run.complete:
		return fmt.Errorf("%s, rows after %s %s were not tried, %s; %s%s", failed, noun, r.last, refused, r.advicePrefix, r.rerunAdvice)
	case len(unresolved) > 0:
		return fmt.Errorf("%s, %s; %s%s", failed, refused, r.advicePrefix, r.rerunAdvice)
	case r.refused > 0:
		return r.words.refusalError(r)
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
	fmt.Fprintf(r.notes, "no answer yet, retrying for %s: %s\n", timeout, display.OneLine(r.explain(err)))
}

func (r *reporter) reportBatch(b *batch) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.bar.Clear()
	defer func() { r.bar.Set(b.read, display.LinkRate(r.imported, r.began)) }()

	noun, _ := r.words.terms()
	r.last = r.words.place(b.rows[len(b.rows)-1])
	span := fmt.Sprintf("%ss %s to %s", noun, r.words.place(b.rows[0]), r.last)

	if b.err != nil {
		verdict := r.countUnresolved(b.err, len(b.rows))
		if !isRetryable(b.err) {
			r.advicePrefix = "once that is fixed, "
		}
		fmt.Fprintf(r.notes, "%s %s: %s\n", span, verdict, display.OneLine(r.explain(b.err)))
		return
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
				r.reportLink(row, result)
				continue
			}
			fault = result.err
		}

		r.reportRefusal(row, fault)
	}

	for _, verdict := range []string{hasFailed, r.isUnknown()} {
		if errs := unresolved[verdict]; len(errs) > 0 {
			fmt.Fprintf(r.notes, "%d of the %s %s: %s\n", len(errs), span, verdict, display.OneLine(r.explain(errs[0])))
		}
	}
	if r.failed+r.unknown == 0 {
		r.done = r.last
	}
	r.writeErr = cmp.Or(r.writeErr, r.links.Flush())
}

// hasFailed and isUnknown are the verdicts on rows that are neither imported nor refused.
const hasFailed = "failed"

func (r *reporter) isUnknown() string {
	_, participle := r.words.terms()
	return "may or may not be " + participle
}

// countUnresolved counts rows that another run must send again, and returns their verdict.
func (r *reporter) countUnresolved(err error, rows int) string {
	if errors.Is(err, client.ErrOutcomeUnknown) {
		r.unknown += rows
		return r.isUnknown()
	}
	r.failed += rows
	return hasFailed
}

// maxShown limits the refusals that are printed with --rejects.
const maxShown = 20

func (r *reporter) reportRefusal(row linkfile.Row, fault error) {
	r.refused++
	if difference, differs := fault.(differsError); differs {
		r.differing++
		if difference.isNewer {
			r.newer++
		}
	}

	noun, _ := r.words.terms()
	hasReservedAlias := row.Fault == nil && isReserved(row.Link.Alias) && !row.Link.History.Restore
	if hasReservedAlias {
		r.reserved = append(r.reserved, fmt.Sprintf("%s (line %d)", row.Link.Alias, row.Line))
	}

	switch {
	case hasReservedAlias && len(r.reserved) > 1: // the summary has them
	case r.rejects == nil || r.writeErr != nil || r.refused <= maxShown:
		fmt.Fprintf(r.notes, "%s %s: %s\n", noun, r.words.place(row), display.OneLine(fault))
	case r.refused == maxShown+1:
		fmt.Fprintf(r.notes, "further refused rows are only in %s\n", r.rejects.path)
	}

	if r.rejects == nil || r.writeErr != nil {
		return
	}

	r.writeErr = r.rejects.add(row, display.OneLine(fault))
	if r.rejects.count == 1 && r.rejects.kept != "" {
		fmt.Fprintf(r.notes, "the previous content of %s is now in %s\n", r.rejects.path, r.rejects.kept)
	}
}

func (r *reporter) reportLink(row linkfile.Row, result rowResult) {
	r.imported++
	switch {
	case result.mayBeOwn:
		r.mayBeOwn++
	case result.existed:
		r.existed++
	case result.overwritten != nil:
		r.overwritten++
		r.changes.add(nameOf(row), result)
	case row.Link.Alias == "":
		r.newKeys.add(result.link.Name())
	}
	r.writeErr = cmp.Or(r.writeErr, r.words.printLink(r, row, result))
}

func (r *reporter) printSummary() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bar.Clear()
	r.words.printSummary(r)
}
