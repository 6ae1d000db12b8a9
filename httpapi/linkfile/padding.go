package linkfile

import (
	"cmp"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

const (
	notePadding     = "the header ends with %q, which is removed from the end of each row"
	notePaddingHost = "a comma or a semicolon directly after the host is removed"
)

// paddedLayout returns a table's layout as releases up to 0.12.0 read it. Those releases did not remove padding, which
// means extra separators at the end of each line. For the header "url,note;;", they named the last column "note;;"
// instead of "note".
//
// The old names are still needed, because a row's idempotency key is derived from the column names. If the key changed,
// importing a file again after an upgrade would create a second link for each row.
//
// The parameter "header" includes the padding, and "bare" is today's layout. The result is nil in two cases:
//   - The two layouts split the header into different columns.
//   - The old layout would not recognize the password column, as with "password;;". The passwords would then become
//     part of the idempotency keys, which must not happen.
func (m *mapping) paddedLayout(header *rowfile.Header, bare *layout) *layout {
	padded := m.layoutOf(header)
	last := len(bare.names) - 1
	if padded.Comma != bare.Comma || len(padded.names) != len(bare.names) || padded.column(fieldPassword) != bare.column(fieldPassword) {
		return nil
	}

	if !padded.has(fieldURL) && bare.has(fieldURL) {
		padded.use(bare.column(fieldURL), fieldURL)
	}
	padded.about[last].ignored = padded.fields[last] == "" // so that the unknown name refuses no row
	padded.rejected = bare.rejected
	padded.pasted = m.mayBePasted(padded.columns)
	return padded
}

// identify replaces the Basis and Rest of a row with those that its lines have with their padding and their byte-order
// marks. Releases up to 0.14.0 took the quotes beside such a mark for a part of the cell.
func (t *tableRows) identify(row *Row, r record) {
	if row.Fault != nil || row.Link.Alias != "" { // such a row gets no idempotency key
		return
	}

	bareCells := r.cells
	former := tableRows{layout: *cmp.Or(t.padded, &t.layout)}
	former.Dialect = t.Fresh()
	cells, err := former.cells(r.padded.Padded())

	// A file of rejected rows has quotes around a cell with a separator, which the original file lacked.
	if last := len(bareCells) - 1; t.rejected && strings.ContainsAny(bareCells[last], ";\t") {
		cells, err = append(bareCells[:last:last], bareCells[last]+row.padding), nil
	}
	if err != nil || cells == nil {
		return
	}

	var padded Row
	t.quiet.convert(former.columns, cells, &padded)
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
