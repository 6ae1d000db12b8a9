package linkfile

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// A spreadsheet that expects semicolons opens a file with commas as one column. If any row has two
// more cells, it saves each line with ";;" at its end, as in "alias,url;;". That is padding.

const (
	notePadding     = "the header ends with %q, which is removed from the end of each row"
	notePaddingHost = "a comma or a semicolon directly after the host is removed"
)

// padding returns the separators of another kind than its own with which a header row ends. c may be nil.
func (c *candidate) padding(p preview) string {
	if c == nil {
		return ""
	}

	line := p.lines[c.last]
	others := strings.ReplaceAll(commas, string(c.Comma), "")
	names := bytes.TrimRight(line, others)
	if len(bytes.Trim(names, blanks)) == 0 {
		return ""
	}
	return string(line[len(names):])
}

// quotedPadding returns the separators after a header row that is quoted as a single cell, as in
// "alias,url";; from a spreadsheet that quotes all text. A title such as "Links, May" is no header: it has
// only one known name, and a space after its comma.
func (m *mapping) quotedPadding(p preview, try string) string {
	for _, line := range p.lines[:min(len(p.lines), titleLines)] {
		cell := bytes.TrimRight(line, commas)
		c := m.candidateAt(preview{lines: [][]byte{cell}}, 0, try, nil)
		if c.known == 0 || !c.wrapped || c.hasURL {
			continue
		}

		if isTitle := c.known == 1 && bytes.Contains(cell, []byte{c.Comma, ' '}); !isTitle {
			return string(line[len(cell):])
		}
	}
	return ""
}

// withoutPadding returns a line without the ending that it shares with padding, but with its line
// ending. A row that has a semicolon of its own lacks one in its padding.
func withoutPadding(line []byte, padding string) []byte {
	text := bytes.TrimRight(line, blanks)
	end := len(text)
	for at := len(padding) - 1; at >= 0 && end > 0 && text[end-1] == padding[at]; at-- {
		end--
	}

	if end == len(text) {
		return line
	}
	return append(text[:end:end], line[len(text):]...)
}

// withoutPadding returns the preview without the padding of its lines, and without the lines that
// have nothing else.
func (p preview) withoutPadding(padding string) (bare preview) {
	for i, line := range p.lines {
		if line = bytes.TrimRight(withoutPadding(line, padding), blanks); len(line) > 0 {
			bare.lines = append(bare.lines, line)
			bare.at = append(bare.at, p.at[i])
		}
	}
	return bare
}

// paddedRows returns a reader that takes the padding for a part of the last column, as releases up to
// 0.12.0 did: "url,note;;" has the column "note;;". A row's idempotency key must come from that reading.
// Otherwise a file that such a release has imported would get a second link for each row.
//
// padded and bare are the header with and without its padding. The result is nil if they have different
// columns, or if the last column has passwords, which must not enter an idempotency key.
func (m *mapping) paddedRows(padded, bare *layout) *tableRows {
	last := len(bare.names) - 1
	if padded.Comma != bare.Comma || len(padded.names) != len(bare.names) || bare.fields[last] == fieldPassword {
		return nil
	}

	if !padded.has(fieldURL) && bare.has(fieldURL) {
		padded.use(bare.column(fieldURL), fieldURL)
	}
	padded.about[last].ignored = padded.fields[last] == "" // so that the unknown name refuses no row
	padded.Dialect = bare.Dialect
	padded.rejected = bare.rejected
	padded.pasted = m.mayBePasted(padded.columns)

	quiet, _ := newMapping(m.Options) // the options are valid; nobody reads its notes
	return &tableRows{layout: *padded, m: quiet}
}

// identify replaces the Basis and Rest of a row with those that its lines have with their padding. t is
// a result of paddedRows, and bareCells are the row's cells without the padding.
func (t *tableRows) identify(row *Row, lines []rowfile.Line, bareCells []string) {
	row.padding = lines[len(lines)-1].Padding
	if row.Fault != nil || row.Link.Alias != "" { // such a row gets no idempotency key
		return
	}

	var record []byte
	for _, line := range lines {
		end := len(bytes.TrimRight(line.Text, "\r\n"))
		record = slices.Concat(record, line.Text[:end], []byte(line.Padding), line.Text[end:])
	}
	cells, err := t.cells(record)

	// A file of rejected rows has quotes around a cell with a separator, which the original file lacked.
	if last := len(bareCells) - 1; t.rejected && strings.ContainsAny(bareCells[last], ";\t") {
		cells, err = append(bareCells[:last:last], bareCells[last]+row.padding), nil
	}
	if err != nil {
		return
	}

	var padded Row
	t.m.convert(t.columns, cells, &padded)
	t.m.more = nil
	if padded.Fault != nil {
		return
	}

	row.basis = new(padded.Basis())
	row.Rest = padded.Rest
}

// paddedHost matches a URL without a path that ends with separators, which no host or port has.
var paddedHost = lazy.Regexp(`^((?i:https?)://[^/?#,;\s]+)[,;][,;\s]*$`)

// cutHostPadding removes the commas and semicolons after a URL that ends with its host.
func cutHostPadding(target string) (bare string, found bool) {
	if !strings.HasSuffix(target, ",") && !strings.HasSuffix(target, ";") {
		return target, false
	}
	if match := paddedHost().FindStringSubmatch(target); match != nil {
		return match[1], true
	}
	return target, false
}

// withoutHostPadding is cutHostPadding for a cell with a target. JSON has no padding, and an export of
// kgs must come back as it was.
func (d *draft) withoutHostPadding(cell string) string {
	if d.c.typed || d.c.export || d.m.Format == "urls" {
		return cell
	}

	bare, found := cutHostPadding(cell)
	if found {
		d.addNote(notePaddingHost)
	}
	return bare
}
