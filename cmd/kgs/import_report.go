package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/linkfile"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// importReport prints the results of an import.
type importReport struct {
	links *bufio.Writer
	json  bool
	began time.Time

	mu    sync.Mutex // guards the output
	notes io.Writer
	bar   progress
	waits bool // the note about retries was printed

	rejects *rejects // nil without --rejects

	imported, refused, failed int
	before                    int      // imported links that existed before this run
	last                      int      // last line reported
	done                      int      // line up to which no row failed
	reserved                  []string // aliases that are reserved words, with their lines
	again                     string
	unfixed                   string // precedes again if a node refused a whole batch
}

func newImportReport(s *session, size int64, o importOptions) *importReport {
	notes, again := s.cmd.ErrOrStderr(), "run it again; no link is created twice"
	if o.salt != "" {
		again = fmt.Sprintf("run it again with --idempotency-key %s instead of --anew; no link is created twice", o.salt)
	}
	return &importReport{
		again: again,
		links: bufio.NewWriter(s.out.w), json: s.out.json,
		notes: notes, bar: newProgress(notes, size), began: time.Now(),
	}
}

// all reports each batch in order, then the summary.
func (r *importReport) all(ctx context.Context, run *importRun) error {
	for {
		b, more := nextBatch(ctx, run.batches)
		if !more {
			r.summary()
			return r.outcome(ctx, run)
		}
		if b != nil {
			<-b.done
		}
		if b == nil || ctx.Err() != nil && b.err != nil {
			r.summary()
			return r.interrupted()
		}
		if err := r.batch(b); err != nil {
			return local(fmt.Errorf("%w; once that is fixed, %s", err, r.again))
		}
	}
}

// nextBatch returns the next batch, or nil if ctx ends first: a read from stdin may block forever.
func nextBatch(ctx context.Context, batches <-chan *importBatch) (b *importBatch, more bool) {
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

func (r *importReport) interrupted() error {
	if r.done == 0 {
		return fmt.Errorf("interrupted: no line is known to be imported, but some may be; %s", r.again)
	}
	return fmt.Errorf("interrupted: all lines up to %d are imported, and some later ones may be; %s", r.done, r.again)
}

// outcome is the error of an import as a whole.
func (r *importReport) outcome(ctx context.Context, run *importRun) error {
	failed, refused := plural(r.failed, "row")+" failed", plural(r.refused, "row")+" were refused"
	if r.refused == 1 {
		refused = "1 row was refused"
	}
	switch {
	case errors.Is(run.readErr, linkfile.ErrNoLinks), run.readErr != nil && r.last == 0:
		return local(run.readErr)
	case run.readErr != nil:
		return local(fmt.Errorf("after line %d: %w; once that is fixed, %s", r.last, run.readErr, r.again))
	case !run.complete && ctx.Err() != nil:
		return r.interrupted()
	case !run.complete:
		return fmt.Errorf("%s, rows after line %d were not tried, %s; %s%s", failed, r.last, refused, r.unfixed, r.again)
	case r.failed > 0:
		return fmt.Errorf("%s, %s; %s%s", failed, refused, r.unfixed, r.again)
	case r.refused > 0 && r.rejects != nil:
		return fmt.Errorf("%s: correct %s and import that file", refused, r.rejects.path)
	case r.refused > 0:
		return fmt.Errorf("%s; with --rejects FILE, such rows are written to a file that you can correct and import", refused)
	}
	return nil
}

// waiting prints why the import is retrying, the first time only.
func (r *importReport) waiting(err error, timeout time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waits {
		return
	}
	r.waits = true
	r.bar.clear()
	fmt.Fprintf(r.notes, "no answer yet, retrying for %s: %s\n", timeout, oneLine(explain(err)))
}

// batch reports one batch. It fails only if it cannot write the output.
func (r *importReport) batch(b *importBatch) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bar.clear()
	defer func() { r.bar.at(b.read, linkRate(r.imported, r.began)) }()
	r.last = b.entries[len(b.entries)-1].Line
	if b.err != nil {
		if r.failed += len(b.entries); !mayChange(b.err) {
			r.unfixed = "once that is fixed, "
		}
		fmt.Fprintf(r.notes, "lines %d to %d failed: %s\n", b.entries[0].Line, r.last, oneLine(explain(b.err)))
		return nil
	}
	var open []rowResult
	for i, e := range b.entries {
		fault := e.Fault
		if fault == nil {
			result := b.results[i]
			if result.open {
				open = append(open, result)
				continue
			}
			if result.err == nil {
				if err := r.created(result); err != nil {
					return err
				}
				continue
			}
			fault = result.err
		}
		if err := r.reject(e, fault); err != nil {
			return err
		}
	}
	if len(open) > 0 {
		r.failed += len(open)
		fmt.Fprintf(r.notes, "%d of the lines %d to %d failed: %s\n", len(open), b.entries[0].Line, r.last, oneLine(explain(open[0].err)))
	}
	if r.failed == 0 {
		r.done = r.last
	}
	return r.links.Flush()
}

// maxShown limits the refusals that are printed with --rejects.
const maxShown = 20

func (r *importReport) reject(e linkfile.Row, fault error) error {
	r.refused++
	isReserved := isReserved(e, fault)
	if isReserved {
		r.reserved = append(r.reserved, fmt.Sprintf("%s (line %d)", e.Link.Alias, e.Line))
	}
	switch {
	case isReserved && len(r.reserved) > 1: // the summary has them
	case r.rejects == nil || r.refused <= maxShown:
		fmt.Fprintf(r.notes, "line %d: %s\n", e.Line, oneLine(fault))
	case r.refused == maxShown+1:
		fmt.Fprintf(r.notes, "further refused rows are only in %s\n", r.rejects.path)
	}
	if r.rejects == nil {
		return nil
	}
	err := r.rejects.add(e, fmt.Sprintf("line %d: %s", e.Line, oneLine(fault)))
	if r.rejects.count == 1 && r.rejects.kept != "" {
		fmt.Fprintf(r.notes, "the previous content of %s is now in %s\n", r.rejects.path, r.rejects.kept)
	}
	return err
}

// isReserved reports whether the row was refused because its alias is a reserved word.
func isReserved(row linkfile.Row, fault error) bool {
	return client.HasCode(fault, "invalid_alias") && slices.Contains(httpapi.Reserved, strings.ToLower(row.Link.Alias))
}

func (r *importReport) created(result rowResult) error {
	r.imported++
	if result.before {
		r.before++
	}
	if r.json {
		return encodeLine(r.links, result.link)
	}
	_, err := fmt.Fprintf(r.links, "%s\t%s\n", result.link.Name(), result.link.URL)
	return err
}

func (r *importReport) summary() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bar.clear()
	if len(r.reserved) > 1 {
		fmt.Fprintf(r.notes, "%d short codes are reserved words: %s\n", len(r.reserved), strings.Join(r.reserved, ", "))
	}
	took := time.Since(r.began)
	fmt.Fprintf(r.notes, "imported %d, refused %d, %.1f s, %.0f links/s\n",
		r.imported, r.refused, took.Seconds(), float64(r.imported)/took.Seconds())
	if r.before > 0 {
		fmt.Fprintf(r.notes, "%d of them existed before, from an earlier import; --anew creates new links for rows without a key\n", r.before)
	}
}
