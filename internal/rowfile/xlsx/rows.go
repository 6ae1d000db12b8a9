package xlsx

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
)

// Row is a row with at least one value.
type Row struct {
	Number int // from 1
	Hidden bool
	Cells  []Cell // from column A to the last value; valid until the next row is read
}

// Cell is the value of a cell. Cells that are merged across rows have it in each row.
type Cell struct {
	Text string
	Link string // the target of its hyperlink, or ""
	// LinkUnknown is set for a HYPERLINK formula whose target this package cannot compute,
	// unless Text is the target.
	LinkUnknown bool
	// Converted is set for a date or a number that may have been typed as something else, such
	// as DEC1 or 1e5.
	Converted bool
	// Uncomputed is set for a formula whose result the file lacks. Text is the formula.
	Uncomputed bool
}

// Rows reads the rows of a sheet.
type Rows struct {
	book  *Workbook
	x     *scanner
	other func(*scanner) error // gets the tokens outside of rows, unless it is nil

	row           Row
	rowText, text int // bytes of the row, and of all rows
	links, merged cover
	hasMerged     bool
	above         [maxColumns]mergedCell // the last one of each column
	formulas      [maxColumns]hyperlink  // the last one of each column
	buf           []byte
}

// mergedCell is the first cell of a span.
type mergedCell struct {
	area *span
	Cell
}

// hyperlink is a formula that is a call of HYPERLINK.
type hyperlink struct {
	row    int
	shared string // the number by which cells below refer to it
	terms  []term
	hidden bool // see hidesTarget
}

// Rows starts to read the sheet from its first row.
func (s *Sheet) Rows() *Rows {
	return &Rows{
		book:      s.book,
		x:         s.book.scan(s.part),
		links:     cover{ahead: s.links},
		merged:    cover{ahead: s.merged},
		hasMerged: len(s.merged) > 0,
	}
}

// Next returns the next row, or io.EOF after the last one.
func (r *Rows) Next() (Row, error) {
	for x := r.x; x.next(); {
		switch {
		case x.start == "row" && x.depth == 3:
			if err := r.readRow(); err != nil {
				x.err = err
			} else if len(r.row.Cells) > 0 {
				return r.row, nil
			}
		case r.other != nil:
			x.err = r.other(x)
		}
	}
	return Row{}, cmp.Or(r.x.err, io.EOF)
}

func (r *Rows) readRow() error {
	x, number := r.x, r.row.Number+1
	if given, err := strconv.Atoi(x.attr("r")); err == nil {
		if given < number {
			return damaged(fmt.Sprintf("row %d follows row %d", given, number-1))
		}
		number = given
	}

	if number > maxRows {
		return tooLarge("%d rows", maxRows)
	}

	r.row, r.rowText = Row{Number: number, Hidden: x.flag("hidden"), Cells: r.row.Cells[:0]}, 0
	for depth, column := x.depth, -1; x.next() && x.depth >= depth; {
		if x.start != "c" {
			continue
		}
		column++
		if at, ok := parsePlace(x.attr("r")); ok {
			column = at.column
		}
		cell, err := r.readCell(column)
		if err = cmp.Or(x.err, err, r.put(column, cell)); err != nil {
			return err
		}
	}

	if x.err != nil || len(r.row.Cells) == 0 {
		return x.err
	}
	return cmp.Or(r.addMerged(), r.addLinks())
}

// readCell reads the element that has started.
func (r *Rows) readCell(column int) (Cell, error) {
	x := r.x
	kind, style := x.attr("t"), x.attr("s")

	var stored, formula string
	var hasResult, isFormula bool
	for depth := x.depth; x.next() && x.depth >= depth; {
		switch x.start {
		case "v", "is":
			stored = r.readText()
			hasResult = kind == "str" || stored != ""
		case "f":
			shared := x.attr("si")
			formula = r.readText()
			isFormula = true
			if err := r.noteFormula(column, formula, shared); err != nil {
				return Cell{}, err
			}
		}
	}

	lacksResult := !hasResult || stored == "0" && r.book.recalculate
	if isFormula && lacksResult {
		return Cell{Text: "=" + formula, Uncomputed: true}, nil
	}
	return r.decodeCell(column, kind, style, stored)
}

// readText returns the content of the element that has started.
func (r *Rows) readText() string {
	r.buf = r.x.content(r.buf[:0])
	return string(r.buf)
}

// decodeCell returns the cell for a stored value. kind and style are its attributes t and s.
func (r *Rows) decodeCell(column int, kind, style, stored string) (Cell, error) {
	switch {
	case stored == "":
		return Cell{}, nil
	case kind == "s":
		text, ok := r.book.strings.get(stored)
		if !ok {
			name := ColumnName(column)
			return Cell{Text: text}, damaged(fmt.Sprintf("it lacks the text of cell %s%d", name, r.row.Number))
		}
		return Cell{Text: text}, nil
	case kind == "b" && stored == "0":
		return Cell{Text: "FALSE"}, nil
	case kind == "b" && stored == "1":
		return Cell{Text: "TRUE"}, nil
	case kind == "" || kind == "n":
		return r.book.number(stored, style), nil
	}

	// The value is a text, an error such as #N/A, or a date in ISO 8601.
	return Cell{Text: unescape(stored), Converted: kind == "d"}, nil
}

// maxFormula is the length of the longest formula in Excel, in bytes.
const maxFormula = 4 * 8192

func (r *Rows) noteFormula(column int, formula, shared string) error {
	switch {
	case len(formula)+len(shared) > maxFormula:
		return tooLarge("%d bytes in a formula", maxFormula)
	case column >= maxColumns:
	case formula != "":
		r.formulas[column] = hyperlink{r.row.Number, shared, parseHyperlink(formula, r.row.Number), hidesTarget(formula)}
	case shared != "" && shared == r.formulas[column].shared:
		r.formulas[column].row = r.row.Number
	}
	return nil
}

// put adds a cell to the row, unless it is empty.
func (r *Rows) put(column int, cell Cell) error {
	if cell.Text == "" {
		return nil
	}
	if column >= maxColumns {
		return tooLarge("%d columns", maxColumns)
	}
	for len(r.row.Cells) <= column {
		r.row.Cells = append(r.row.Cells, Cell{})
	}
	r.row.Cells[column] = cell
	return r.count(cell.Text)
}

// count limits the text that a sheet yields. Many cells can share a long one, so the size of
// the file does not.
func (r *Rows) count(text string) error {
	r.rowText += len(text)
	if r.rowText > maxText {
		return errLongText
	}

	r.text += len(text)
	if r.text > maxUnpacked {
		return tooLarge("%d MiB of text in a sheet", maxUnpacked>>20)
	}
	return nil
}

// addMerged copies the value of merged cells from their first row.
func (r *Rows) addMerged() error {
	for column := 0; r.hasMerged && column < maxColumns; column++ {
		area := r.merged.at(place{r.row.Number, column})
		switch {
		case area == nil:
		case area.first.row == r.row.Number && column < len(r.row.Cells):
			r.above[column] = mergedCell{area, r.row.Cells[column]}
		case r.above[column].area == area:
			if err := r.put(column, r.above[column].Cell); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *Rows) addLinks() error {
	for column := range r.row.Cells {
		cell, at := &r.row.Cells[column], place{r.row.Number, column}
		if f := r.formulas[column]; f.row == at.row && f.terms != nil {
			cell.Link = target(f.terms, r.row.Cells)
		} else if area := r.links.at(at); area != nil && cell.Text != "" {
			cell.Link = area.link
		}

		if f := r.formulas[column]; f.row == at.row && f.hidden && cell.Link == "" && cell.Text != "" {
			cell.LinkUnknown = true
		}
		if above := &r.above[column]; above.area != nil && above.area.first == at {
			above.Cell = *cell
		}
		if err := r.count(cell.Link); err != nil {
			return err
		}
	}
	return nil
}
