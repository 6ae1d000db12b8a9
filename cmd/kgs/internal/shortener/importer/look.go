package importer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// shownRows is how many links an import shows before it starts, and how many refused rows.
const shownRows = 3

// firstLook is what the first rows of a file show, before any link is created.
type firstLook struct {
	preview
	refusals []string

	isGuessed   bool // see linkfile.File.IsGuessed
	dropsCodes  bool
	offersCodes bool // the preview keeps short codes, although the user has not asked for that
	asks        bool
}

// look reads the first rows of a file, to preview the import. It fails if the file cannot be imported with these
// options.
//
// A file from another shortener may contain that shortener's short codes. If the import would drop these codes, look
// prepares an offer to keep them, unless the user has already chosen or cannot be asked. The offer must come before the
// import: a second import with the codes would duplicate the links and their visits.
func look(ctx context.Context, in *rereader, o options) (*firstLook, error) {
	mayAsk := o.mayAsk()
	l, err := readStart(ctx, in, o.Options, mayAsk)
	if err != nil {
		return nil, err
	}

	if mayAsk && l.dropsCodes && !o.codesChosen {
		o.KeepCodes = true
		l, err = readStart(ctx, in, o.Options, mayAsk)
		if err != nil {
			return nil, err
		}
		l.offersCodes = true
	}

	l.asks = mayAsk && (l.isGuessed || l.offersCodes)
	return l, nil
}

// readStart reads the first rows of the input for the preview, normally as many as fit in one batch. There are two
// exceptions:
//   - A pipe may be slow, so readStart stops once it has a few links to show. It still reads a whole batch if the user
//     may be asked to confirm the preview (mayAsk).
//   - If the import is to keep the file's short codes, readStart reads on until it finds their column. That search ends
//     at the end of a regular file, or after one batch of a pipe.
func readStart(ctx context.Context, in *rereader, o linkfile.Options, mayAsk bool) (*firstLook, error) {
	start, err := in.start()
	if err != nil {
		return nil, err
	}
	source, err := linkfile.Open(start, o)
	if err != nil {
		return nil, err
	}

	l := &firstLook{}
	for rows := 0; ctx.Err() == nil; rows++ {
		lacksCodes := source.CheckCodes() != nil
		if in.isFile && rows >= batchLines && !lacksCodes {
			break
		}
		if !in.isFile && (rows >= batchLines || l.Links >= shownRows && !lacksCodes && !mayAsk) {
			break
		}

		row, err := source.Next()
		if _, undecided := errors.AsType[*linkfile.ColumnError](err); undecided {
			return nil, err
		}
		if err != nil {
			break // the import reports it, after the rows before it
		}
		l.addRow(row)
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

// rowsWithoutCodes ends a file before the first row that would lose its short code, which look may not
// have reached. The rows before it become the same links whatever the user chooses.
type rowsWithoutCodes struct{ file *linkfile.File }

func (r rowsWithoutCodes) Next() (linkfile.Row, error) {
	row, err := r.file.Next()
	if err == nil && r.file.DropsCodes() {
		return linkfile.Row{}, fmt.Errorf("line %d: %w", row.Line, errCodesUnchosen)
	}
	return row, err
}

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

// maxKept bounds what a rereader keeps of a pipe. It exceeds the size of the largest workbook.
const maxKept = 65 << 20

// rereader reads an input from its start several times. It keeps the start of a pipe in memory.
type rereader struct {
	r      io.Reader // an io.Seeker if isFile
	isFile bool
	kept   bytes.Buffer
}

// start returns a reader of the input that may end early.
func (r *rereader) start() (io.Reader, error) {
	if r.isFile {
		return r.all()
	}
	more := io.TeeReader(io.LimitReader(r.r, int64(maxKept-r.kept.Len())), &r.kept)
	return io.MultiReader(bytes.NewReader(r.kept.Bytes()), more), nil
}

// all returns a reader of the whole input. For a pipe, it must be the last call.
func (r *rereader) all() (io.Reader, error) {
	if !r.isFile {
		return io.MultiReader(&r.kept, r.r), nil
	}
	_, err := r.r.(io.Seeker).Seek(0, io.SeekStart)
	return r.r, err
}
