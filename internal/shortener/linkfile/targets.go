package linkfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	// asides matches the names of columns whose URLs are not targets: pictures, notes, and the references of an API.
	asides = words(`\b(image|img|picture|photo|logo|(fav)?icon|avatar|thumb(nail)?|cover|screenshot|qr( ?code)?|referr?er|visited|webhook)s?( (url|link|src|\d+))*($| \.)|` +
		`\b(note|comment|description|remark|notiz|bemerkung|kommentar|beschreibung)s?( \d+)?($| \.)|\b(self|user|author|creator|owner) \.|(^|\. )self$|^links \. (\w+ \. )?href$`)
	linkStart = regexp.MustCompile(`^(www\.|[a-z\d-]+(\.[a-z\d-]+)*\.[a-z]{2,}/)\S+$`)
	shortURL  = regexp.MustCompile(`^(?:https?://)?([^/]+)/[^/?]+/?$`)
)

// maxLinkWords tells a few URLs with their conditions from a sentence that mentions one.
const maxLinkWords = 3

// isAddress reports whether a value is one or several URLs, perhaps without a scheme.
func isAddress(value string) bool {
	return isWebURL(value) || strings.Count(value, " ") < maxLinkWords*strings.Count(value, "://") || strings.Contains(value, ".") && linkStart.MatchString(value)
}

// mayBeTarget reports whether the address in a column could be meant instead of target.
func mayBeTarget(name, address, target string) bool {
	return address != target && (isSamePage(address, target) || !asides.MatchString(wordsOf(name)))
}

func isSamePage(a, b string) bool {
	a, _, _ = strings.Cut(a, "?")
	b, _, _ = strings.Cut(b, "?")
	return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/")
}

// isSettled reports whether the user has named the column of targets.
func (c *columns) isSettled() bool { return c.about[c.column(fieldURL)].chosen }

// checkURLs refuses a table if another column could have the targets. For the files of products, and for rows after
// the preview, judge refuses single rows instead.
func (t *layout) checkURLs(rows [][]byte) error {
	other, has := "", false
	for _, row := range rows {
		if t.reasons {
			row = row[fieldEnd(row, t.comma):]
		}
		cells, _ := t.split(row)
		target := t.cell(cells, fieldURL)
		has = has || hasURL([]byte(target)) || hostName.MatchString(target) && !digits.MatchString(letters(target)) // Long may be a longitude
		at, short := t.column(fieldShort), t.cell(cells, fieldShort)
		if at >= 0 && isVague(t.label(at)) && !t.about[at].chosen && target != "" && (isSamePage(short, target) || strings.Contains(short, "=")) {
			t.fields[at], t.used = "", slices.DeleteFunc(t.used, func(i int) bool { return i == at }) // no short URL after all
		}
		for i := 0; i < min(len(cells), len(t.names)) && other == ""; i++ {
			if t.isRival(i, strings.Trim(cells[i], spaces), target) {
				other = t.label(i)
			}
		}
	}
	switch name := t.label(t.column(fieldURL)); {
	case other == "" || t.reasons || t.product != generic || t.exact || t.isSettled(): // Open has accepted the original of rejected rows
		return nil
	case !has:
		return fmt.Errorf("%q contains no URLs, but %q does: use %s", name, other, mapFlag(other, fieldURL))
	default:
		return fmt.Errorf("both %q and %q contain URLs: name the one with the targets: use %s or %s", name, other, mapFlag(name, fieldURL), mapFlag(other, fieldURL))
	}
}

// isRival reports whether a cell could be meant instead of the target of its row.
func (c *columns) isRival(column int, cell, target string) bool {
	if about := c.about[column]; about.chosen || about.ignored || !isAddress(cell) {
		return false
	}
	if c.fields[column] == fieldShort && isVague(c.label(column)) {
		short := shortURL.FindStringSubmatch(cell)
		return short == nil || strings.Contains(target, short[1]+"/") || isVague(c.label(c.column(fieldURL))) || !strings.Contains(target, ".") && target != ""
	}
	return (c.fields[column] == "" || c.fields[column] == fieldCode && !shortURL.MatchString(cell)) && mayBeTarget(c.label(column), cell, target)
}

// isVague reports whether a name can stand for targets as well as for short URLs.
func isVague(name string) bool {
	return slices.Contains([]string{"url", "urls", "link", "links"}, normal(name))
}

var errNoColumn = errors.New("no known column contains the URLs")

// noColumnError returns errNoColumn with the advice to map a column.
func noColumnError(name string) error {
	return fmt.Errorf("%w: name it, as in %s", errNoColumn, mapFlag(name, fieldURL))
}

// namedByContent reads a table whose header has no known name for the URLs. It takes the first column that has some.
func (m *mapping) namedByContent(p preview, first int, comma byte) (*layout, int, error) {
	t := layout{dialect: dialect{comma: comma}, headerRow: bytes.Clone(p.lines[first-1])}
	names, err := t.split(p.lines[first-1])
	if err != nil || len(names) < 2 {
		return nil, 0, errNoHeader
	}
	names = slices.Clone(names)
	t.columns, _ = m.columnsOf(names, "", false)
	at, fault := -1, errNoHeader // if no row with a URL can be parsed
	for _, row := range p.records(first, comma) {
		cells, _ := t.split(row)
		for i, cell := range cells {
			isURL := hasURL([]byte(cell))
			switch {
			case i < len(names) && names[i] == "" && strings.Trim(cell, spaces) != "" && (i > 0 || isURL):
				return nil, 0, errNoHeader // the line above is a title, not a header row
			case isURL && i >= len(names):
				return nil, 0, t.columnError(noColumnError("COLUMN"))
			case !isURL:
			case t.fields[i] == fieldShort || t.fields[i] == fieldCustom:
				fault = fmt.Errorf("the file has short URLs (%s), but not their targets", names[i])
			case t.about[i].ignored || t.about[i].chosen || asides.MatchString(wordsOf(names[i])):
				fault = noColumnError("COLUMN")
			case at < 0 || t.fields[at] != "" && t.fields[i] == "": // a title may be a URL too
				at = i
			}
		}
	}
	if at < 0 {
		return nil, 0, t.columnError(fault)
	}
	t.use(at, fieldURL)
	t.about[at].added = false
	m.note(fmt.Sprintf("the URLs are those of the column %q", names[at]))
	names = slices.Clone(names)
	names[at] = fieldURL // a file of rejected rows may not contain URLs that identify the column
	t.headerRow = bytes.TrimSuffix(csvLine(comma, names...), []byte("\n"))
	return &t, p.at[first-1] + 1, t.columnError(t.checkURLs(p.records(first, comma)))
}

// ColumnError says that the column with the URLs is not known. Options.Map can name one of Columns.
type ColumnError struct {
	error
	Columns []Column // without examples
}

func (e *ColumnError) Unwrap() error { return e.error }

// columnError adds the columns to an error, unless that is nil.
func (c *columns) columnError(err error) error {
	if err == nil {
		return nil
	}
	e := &ColumnError{error: err}
	for i, field := range c.fields[:min(len(c.fields), maxTallies)] {
		column := Column{Name: c.label(i), Field: field, Use: Imported}
		if field == "" || field == fieldURL { // the user has yet to choose that one
			column.Field, column.Use = "", Ignored
		}
		e.Columns = append(e.Columns, column)
	}
	return e
}
