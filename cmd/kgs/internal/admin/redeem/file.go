package redeem

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// The names of columns, in the normal form of package rowfile.
const (
	codeName      = "code"
	referenceName = "reference"
	undoneName    = "undoneat" // in the export of 'kgs codes redemptions'
)

// orderNames stand for referenceName in a file that lacks it.
var orderNames = []string{"order", "orderid", "orderno", "ordernumber"}

// entry is a row of the file.
type entry struct {
	line            int
	code, reference string
	fault           error // why the row must not be sent
}

// file reads codes and references.
type file struct{ rows *rowfile.File }

// maxCode is more than the length of any code, however it is grouped.
const maxCode = 200

// mixed matches capitals and digits in turn.
var mixed = lazy.Regexp(`^[A-Z\d-]*(\d[A-Z]+\d|[A-Z]\d+[A-Z])[A-Z\d-]*$`)

// isLikeCode is true for most codes, also for mistyped and reformatted ones.
func isLikeCode(cell string) bool {
	return len(cell) >= 10 && (mixed().MatchString(cell) || rowfile.IsDecimal(cell) || rowfile.IsGrouped(cell))
}

// openFile reads the start of a file. mayBeCode tells a title above the header from a row. It gets only the cells that
// do not look like a code anyway.
func openFile(r io.Reader, mayBeCode func(cell string) bool) (file, error) {
	rows, err := rowfile.Open(r, rowfile.Columns{
		Known: append([]string{codeName, referenceName}, orderNames...),
		FitsMain: func(cell string) bool {
			code := withoutGuard(cell)
			return isLikeCode(code) || code != "" && len(code) <= maxCode && mayBeCode(code)
		},
	})
	if err != nil {
		return file{}, err
	}

	if rows.Names != nil {
		if _, err := referenceColumn(rows.Names); err != nil {
			return file{}, fmt.Errorf("line %d: %w", rows.HeaderLine, err)
		}
	}
	return file{rows}, nil
}

// referenceColumn returns the name of the column with the references. It does not guess, because a wrong
// reference takes a further use of its code.
func referenceColumn(names []string) (string, error) {
	orders := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !slices.Contains(orderNames, name) })
	switch {
	case !slices.Contains(names, codeName):
		return "", errors.New("no column is named code: want the columns code and reference")
	case slices.Contains(names, referenceName):
		return referenceName, nil
	case len(orders) == 1:
		return orders[0], nil
	}
	return "", errors.New("no column is named reference: give that name to the one with the references, such as the ids of the orders")
}

const (
	exportAgain = "export the file again as text, and do not save it in a spreadsheet"
	orJSON      = ", or write the rows as JSON if the reference is right"
)

// next returns the next row, or io.EOF.
func (f file) next() (entry, error) {
	row, err := f.rows.Next()
	if err != nil || row.Fault != nil {
		return entry{line: row.Line, fault: row.Fault}, err
	}

	name, err := referenceColumn(row.Names)
	e := entry{line: row.Line, code: row.Cell(codeName), reference: row.Cell(name), fault: err}
	cell, isText := e.reference, row.IsText(name)
	isExportedTable := slices.Contains(f.rows.Names, undoneName)
	isExact := isExportedTable || f.rows.Names == nil // JSON has neither padding nor thousands separators
	if isExportedTable {
		e.code = textfile.FromInert(textfile.FromInertSemicolons(e.code))
		e.reference = textfile.FromInert(textfile.FromInertSemicolons(e.reference))
	} else if !isExact {
		e.code = withoutGuard(e.code)
		e.reference = withoutGuard(cell)
		isText = isText || e.reference != cell
	}

	switch {
	case e.fault != nil:
	case e.code == "":
		e.fault = errors.New("the row has no code")
	case e.reference == "", e.reference == "NULL", e.reference == `\N`:
		e.fault = errors.New("the row has no reference")
	case row.Cell(undoneName) != "":
		e.fault = errors.New("the row says that the redemption was undone: remove the row")
	case rowfile.IsError(e.reference):
		e.fault = errors.New("the reference is a formula that has failed, or that has no result: correct it in a spreadsheet")
	case rowfile.IsDecimal(e.code) && row.IsText(codeName): // the cluster would read 12345.0 as 123450
		e.fault = errors.New("the code has a decimal point, which no code has")
	case rowfile.IsDecimal(e.code):
		e.fault = errors.New("a spreadsheet has changed the code: " + exportAgain)
	case rowfile.IsDecimal(e.reference) && !isText:
		e.fault = errors.New("a spreadsheet has changed the reference: " + exportAgain)
	case isExact:
	case rowfile.IsGrouped(e.reference) && !isText:
		e.fault = errors.New("the reference has thousands separators: remove them" + orJSON)
	case isPadded(e.reference, row.HasQuoted(cell)):
		e.fault = errors.New("the reference ends with a separator or a quote, as in a padded line: remove what follows the reference" + orJSON)
	}
	return e, nil
}

// withoutGuard returns 000123 for '000123 and ="000123", with which an export keeps a spreadsheet from changing a cell.
func withoutGuard(cell string) string {
	for _, guard := range [][2]string{{`="`, `"`}, {"'", "'"}, {"'", ""}} {
		rest, hasStart := strings.CutPrefix(cell, guard[0])
		if text, hasEnd := strings.CutSuffix(rest, guard[1]); hasStart && hasEnd {
			return text
		}
	}
	return cell
}

// isPadded reports whether the padding of a line has changed its reference. Spaces after the cell "1001" turn the
// closing quote into a part of the reference. In the cell "TV 55""", the reference does end with a quote.
func isPadded(reference string, isQuoted bool) bool {
	if strings.HasSuffix(reference, `"`) {
		return !isQuoted
	}
	return strings.TrimRight(reference, rowfile.Separators) != reference
}
