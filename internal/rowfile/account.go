package rowfile

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// This file has the rule that the package comment states: every row is accounted for.

// Check reads all rows of a file, and returns the fault of the whole file, if it has one. A command calls Check before
// its first write, and then reads the file again. next returns the next row, or io.EOF. visit may be nil.
func Check[R any](next func() (R, error), visit func(R)) error {
	for {
		row, err := next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case visit != nil:
			visit(row)
		}
	}
}

// couldBeRow reports whether a line has a value that no label precedes, so that it is neither a title nor a header.
// The line may come from another table, so any separator counts.
func (v Vocabulary) couldBeRow(line *Header) bool {
	cells := LooseCells(line.Text)
	if !line.isData && (line.isSure() || len(cells) == 1) {
		return false
	}

	isValue := func(cell string) bool { return v.IsValue(unwrap(cell)) }
	isNumber := func(cell string) bool { return (IsGrouped(cell) || IsDecimal(cell)) && v.IsValue(cell) } // LooseCells tears it apart
	return hasUnlabeled(cells, isValue) || strings.ContainsFunc(Separators, func(comma rune) bool {
		return hasUnlabeled(GridLine{Text: string(line.Text)}.Cells(comma), isNumber)
	})
}

// hasUnlabeled reports whether a row has a value that follows no label such as "Total:".
func hasUnlabeled(cells []string, isValue func(cell string) bool) bool {
	for i, cell := range cells {
		if (i == 0 || !strings.HasSuffix(cells[i-1], ":")) && isValue(cell) {
			return true
		}
	}
	return false
}

// checkHeader refuses a table whose header would hide a row. first is the first row. Either may be nil.
func (p *Preview) checkHeader(header, first *Header, v Vocabulary, filled map[byte]map[int]bool) error {
	if first == nil || header != nil && header.isSure() {
		return nil
	}

	// Sorting moves a header down. A title above it must not take its place.
	for next := first.last + 1; next < len(p.Lines); next = p.lastOfRow(next) + 1 {
		if slices.ContainsFunc(p.Lines[next:p.lastOfRow(next)+1], v.IsData) {
			continue
		}

		row, _ := p.rowAt(next, v, filled)
		if row != nil && row.isSure() && row.Has(Main|Chosen) && (header == nil || row.Known > 1 || row.Width > header.Width) {
			return fmt.Errorf("line %d could be a row, but the header row is below it, in line %d: move the header row to the top, or remove line %[1]d", first.Line, row.Line)
		}
	}
	return nil
}

// FirstHeader tells the rows of a table from a second header, as after two files were joined.
type FirstHeader struct {
	Vocabulary
	Names []string // as they are written; nil if the table has no header
	Main  int      // the index of the column that a row needs
}

// IsRepeatedBy reports whether a line without data is the same header again, which a reader skips. If the line names
// other columns, and could not be a row, the error stops the reader: the rows below it would get the wrong meanings.
func (h FirstHeader) IsRepeatedBy(number int, text []byte, cells []string) (bool, error) {
	if h.Names != nil && slices.Equal(normalNames(cells), normalNames(h.Names)) {
		return true, nil
	}

	if widthOf(cells, nil) < 2 { // it may have another separator
		cells = LooseCells(text)
	}
	switch {
	case !h.namesColumns(cells) || slices.ContainsFunc(LooseCells(text), h.IsValue):
		return false, nil
	case h.Names == nil:
		return false, fmt.Errorf("line %d is a header row, but rows are above it: move it to the top, or save each table in a file of its own", number)
	}
	return false, fmt.Errorf("line %d is a second header row, with other columns: save each table in a file of its own, or remove that line", number)
}

// namesColumns reports whether cells read like a header. A single name may also be a value, such as the title "Links".
// So it counts only if the main column has a word too, and no cell has a number. An unknown name in its own column is
// rather a value, such as "paid" in the column paid, so it needs other evidence.
func (h FirstHeader) namesColumns(cells []string) bool {
	if widthOf(cells, nil) < 2 {
		return false
	}

	var trimmed []string // without padding
	for _, cell := range cells {
		trimmed = append(trimmed, strings.Trim(cell, Filler+`"`))
	}

	names, own := normalNames(trimmed), normalNames(h.Names)
	known, risky, hasEvidence := 0, 0, false
	for i, meaning := range h.Meanings(trimmed[:len(names)]) {
		if meaning&Known != 0 || names[i] != "" && slices.Contains(own, names[i]) {
			known++
			hasEvidence = hasEvidence || meaning&Known != 0 || i == h.Main || slices.Index(own, names[i]) != i
		} else if meaning&Risky != 0 {
			risky++
		}
	}

	hasMain := h.Main < len(names) && names[h.Main] != ""
	if known != 1 || strings.ContainsAny(strings.Join(names, ""), "0123456789") {
		return known > 1 && (hasEvidence || risky > 0)
	}
	return risky > 0 || hasEvidence && hasMain && !h.readsOnly(trimmed[h.Main])
}

// readsOnly reports whether a name stands for the main column, and the table reads no other. Then no row can be misread.
func (h FirstHeader) readsOnly(name string) bool {
	isKnown := func(m Meaning) bool { return m&(Known|Main) == Known }
	return h.Names != nil && h.Meanings([]string{name})[0]&Main != 0 && !slices.ContainsFunc(h.Meanings(h.Names), isKnown)
}

// normalNames returns cells in Normal form, without the empty ones at the end.
func normalNames(cells []string) (names []string) {
	for _, cell := range cells {
		names = append(names, Normal(cell))
	}
	for len(names) > 0 && names[len(names)-1] == "" {
		names = names[:len(names)-1]
	}
	return names
}

var (
	decimal = lazy.Regexp(`^(\d{1,3}([.,]\d+)?[eE]\+\d+|\d\.\d+[eE]\d+|\d+[.,]00?|\d{4,}[.,]0+)$`)
	grouped = lazy.Regexp(`^(\d{1,3}([.,'’ \x{a0}\x{202f}]\d{3})+|\d\d?(,\d\d)+,\d{3})([.,]00?)?$`)
)

// IsDecimal reports whether a cell may be a whole number that a program has rewritten, as 1.2E+5 or 123456.0.
func IsDecimal(cell string) bool {
	mayMatch := cell != "" && cell[0] <= '9' && strings.ContainsAny(cell, ".,+") // saves time for most cells
	return mayMatch && decimal().MatchString(cell)
}

// IsGrouped reports whether a cell is a number with thousands separators, such as 123,456.
func IsGrouped(cell string) bool {
	// The first separator comes after at most three digits. Checking that saves time for counts and dates.
	mayMatch := len(cell) >= len("1,000") && cell[0] <= '9' && strings.Trim(cell[:4], "0123456789") != ""
	return mayMatch && grouped().MatchString(cell)
}
