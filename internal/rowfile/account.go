package rowfile

import (
	"cmp"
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
	cells := looseCells(line.Text)
	if !line.isData && (line.isSure() || len(cells) == 1) {
		return false
	}

	isGroupedValue := func(cell string) bool { return IsGrouped(cell) && v.IsValue(cell) } // looseCells tears it apart
	return hasUnlabeled(cells, v.IsValue) || strings.ContainsFunc(Separators, func(comma rune) bool {
		return hasUnlabeled(GridLine{Text: string(line.Text)}.Cells(comma), isGroupedValue)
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
	const message = "line %d could be a row, but the header row is below it, in line %d: move the header row to the top, or remove line %[1]d"

	for _, title := range cmp.Or(header, &Header{}).above {
		if title.isData && slices.ContainsFunc(looseCells(title.Text), v.IsValue) && !v.isDetail(title, first, header.Comma) {
			return fmt.Errorf(message, title.Line, header.Line)
		}
	}
	if first == nil || header != nil && header.isSure() {
		return nil
	}

	// Sorting moves a header down. A title above it must not take its place.
	for next := first.last + 1; next < len(p.Lines); {
		if last := p.lastOfRow(next); slices.ContainsFunc(p.Lines[next:last+1], v.IsData) {
			next = last + 1
			continue
		}

		var row *Header
		row, next = p.rowAt(next, v, filled)
		if row != nil && row.isSure() && row.Has(Main|Chosen) && (header == nil || row.Known > 1 || row.Width > header.Width) {
			return fmt.Errorf(message, first.Line, row.Line)
		}
	}
	return nil
}

// isDetail reports whether a line such as "Website:,https://example.com" is a part of the title. Its value must be in
// another column than that of the first row, which may be nil, and no other header may be above it.
func (v Vocabulary) isDetail(line, first *Header, comma byte) bool {
	cells, _ := (&Dialect{Comma: comma}).Split(line.Text)
	row, _ := (&Dialect{Comma: comma}).Split(cmp.Or(first, line).Text)
	at := slices.IndexFunc(cells, v.IsValue)
	hasHeader := slices.ContainsFunc(line.above, func(h *Header) bool { return h.Known > 0 && h.Width > 1 })
	return at > 0 && !hasHeader && (at >= len(row) || !v.IsValue(row[at]))
}

// isOtherHeader reports whether a row has the names of the header in another order, as after two files were joined.
func isOtherHeader(cells, names []string) bool {
	return len(names) > 0 && slices.Contains(cells, names[0]) && !slices.Equal(cells, names) &&
		slices.Equal(slices.Sorted(slices.Values(cells)), slices.Sorted(slices.Values(names)))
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
