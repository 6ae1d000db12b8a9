package redeem

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// invalidRow is the error code of a row that was not sent.
const invalidRow = "invalid_row"

// report prints the refused rows, and counts all rows.
type report struct {
	out cli.Output
	bar display.Progress

	redeemed, replayed, refused int

	failure    error // the first error that is not a row's own, such as an unreachable cluster
	failedLine int
	lastLine   int
}

// refusedRow is a line of the output.
type refusedRow struct {
	Line      int    `json:"line"`
	Code      string `json:"code"`
	Reference string `json:"reference"`
	Error     string `json:"error"`
	Detail    string `json:"detail"`
}

// add takes the result of the next row.
func (r *report) add(q *request) {
	r.lastLine = q.line
	row := refusedRow{Line: q.line, Code: q.code, Reference: q.reference}

	switch refusal := refusalOf(q.err); {
	case q.fault != nil:
		row.Error = invalidRow
		row.Detail = q.fault.Error()
		r.refuse(row)
	case refusal != nil:
		row.Error = refusal.Code
		row.Detail = cmp.Or(refusal.Detail, refusal.Title)
		r.refuse(row)
	case q.err != nil:
		r.fail(q.line, q.err)
	case q.replayed:
		r.replayed++
	default:
		r.redeemed++
	}

	if rows := r.redeemed + r.replayed + r.refused; rows%window == 0 {
		r.bar.Set(int64(rows), display.Plural(rows, "row"))
	}
}

func (r *report) refuse(row refusedRow) {
	r.refused++
	r.bar.Clear()

	var err error
	if r.out.JSON {
		err = cli.WriteJSON(r.out.W, row)
	} else {
		text := fmt.Sprintf("line %d: %s,%s: %s: %s", row.Line, row.Code, row.Reference, row.Error, row.Detail)
		_, err = fmt.Fprintln(r.out.W, display.Printable(text))
	}
	if err != nil {
		r.fail(row.Line, cli.Local(err))
	}
}

func (r *report) fail(line int, err error) {
	if r.failure == nil {
		r.failure = err
		r.failedLine = line
	} else if errors.Is(err, client.ErrOutcomeUnknown) {
		r.failure = remote.KeepUnknown(err, r.failure)
	}
}

// finish prints the counts, and returns the error of the command. readErr has ended the file early, or is nil.
func (r *report) finish(stderr io.Writer, readErr error) error {
	const again = "a reference redeems its code only once, so you can run the command again"

	r.bar.Clear()
	if r.lastLine == 0 {
		return cli.Local(fmt.Errorf("nothing was redeemed: %w", cmp.Or(readErr, errors.New("the file has no rows; check the export that wrote it"))))
	}
	fmt.Fprintf(stderr, "redeemed %d, redeemed before %d, refused %d\n", r.redeemed, r.replayed, r.refused)

	switch {
	case r.failure != nil:
		return fmt.Errorf("stopped at line %d (%s): %w", r.failedLine, again, r.failure)
	case readErr != nil:
		return cli.Local(fmt.Errorf("stopped after line %d (%s): %w", r.lastLine, again, readErr))
	case r.refused > 0:
		return fmt.Errorf("%s refused; %s", display.Plural(r.refused, "row"), again)
	}
	return nil
}
