package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// shownRows is how many links an import shows before it starts, and how many refused rows.
const shownRows = 3

// firstLook is what a file shows before any link is created.
type firstLook struct {
	preview
	refusals []string

	source    *linkfile.File // after its last row
	undecided error          // a loss about which a flag has yet to decide

	isGuessed   bool // see linkfile.File.IsGuessed
	dropsCodes  bool
	offersCodes bool // the preview keeps short codes, although the user has not asked for that
	asks        bool
}

// look reads a whole file, to preview the import. It fails if the file cannot be imported with these options.
//
// A file from another shortener may contain short codes, such as "abc" in bit.ly/abc. By default, the import drops
// these codes, and gives the links new keys. For such a file, look sets offersCodes in its result, and the command then
// asks the user whether to keep the codes. look does not set the field if the user has already chosen, or cannot be
// asked.
//
// The question must come before the import, because the choice cannot be corrected later: a second import that keeps
// the codes would duplicate the links and their visits.
func look(ctx context.Context, in *io.SectionReader, o options) (*firstLook, error) {
	mayAsk := o.mayAsk()
	l, err := readAll(ctx, in, o.Options)
	if err != nil {
		return nil, err
	}

	if mayAsk && l.dropsCodes && !o.codesChosen {
		o.KeepCodes = true
		l, err = readAll(ctx, in, o.Options)
		if err != nil {
			return nil, err
		}
		l.offersCodes = true
	}

	l.asks = mayAsk && (l.isGuessed || l.offersCodes)
	return l, nil
}

// readAll reads all rows, and keeps the first ones for the preview.
func readAll(ctx context.Context, in *io.SectionReader, o linkfile.Options) (*firstLook, error) {
	source, err := linkfile.Open(cancelable.Reader(ctx, cli.FromStart(in)), o)
	if err != nil {
		return nil, err
	}

	l := &firstLook{source: source}
	if err := rowfile.Check(source.Next, l.addRow); err != nil {
		return nil, err
	}

	l.Format, l.Notes = source.Format(), source.Notes()
	l.Columns = previewColumns(source.Columns())
	l.isGuessed, l.dropsCodes = source.IsGuessed(), source.DropsCodes()
	return l, source.CheckCodes()
}

func (l *firstLook) addRow(row linkfile.Row) {
	if row.Fault == nil && !strings.HasPrefix(strings.ToLower(row.Link.URL), "http") {
		// The cluster decides, but a hint or TBD would take the place of a real link in the
		// preview.
		row.Fault = errors.New("the URL does not start with http:// or https://")
	}

	switch {
	case row.Fault == nil && l.Links < shownRows:
		l.add(row)
	case row.Fault != nil && len(l.refusals) < shownRows:
		l.refusals = append(l.refusals, fmt.Sprintf("line %d would be refused: %v", row.Line, row.Fault))
	}
}

// confirm shows what is guessed, and lets a person decide. It sets o.KeepCodes if they accept
// the codes.
func (l *firstLook) confirm(s *remote.Session, o *options) error {
	if l.dropsCodes && !o.codesChosen && !l.offersCodes {
		return fmt.Errorf("nothing was imported: %w", errCodesUnchosen)
	}
	if l.undecided != nil {
		return fmt.Errorf("nothing was imported: %w", l.undecided)
	}

	if l.isGuessed || l.asks {
		t := display.NewTable(s.Stderr)
		l.show(t)
		t.Line("")
	}
	if !l.asks {
		return nil
	}

	printNotes(s, l.Notes)
	printNotes(s, l.refusals)
	question := "Import the file like this?"
	advice := "correct a column with --map THEIRS=OURS, or leave it out with --ignore"
	if l.offersCodes {
		fmt.Fprintln(s.Stderr, "The file has short codes. The old short links only work if you keep them, as --keep-codes does.")
		question = "Import the links with these codes?"
		advice = "to give the links new keys, add --keep-codes=false; " + advice
	}

	if err := o.question.Ask(question, "nothing was imported: "+advice); err != nil {
		return err
	}
	o.KeepCodes = o.KeepCodes || l.offersCodes
	return nil
}

var errCodesUnchosen = errors.New("the file has short codes: add --keep-codes, so that the old short links keep working, " +
	"or --keep-codes=false for new keys")

// showChoices prints the columns of a file if err asks the user to name one.
func showChoices(s *remote.Session, err error) {
	if undecided, ok := errors.AsType[*linkfile.ColumnError](err); ok {
		printColumns(s, undecided.Columns)
	}
}

func printColumns(s *remote.Session, columns []linkfile.Column) {
	t := display.NewTable(s.Stderr)
	showColumns(t, previewColumns(columns))
	t.Line("")
}

func previewColumns(columns []linkfile.Column) (list []previewColumn) {
	for _, c := range columns {
		list = append(list, previewColumn(c))
	}
	return list
}
