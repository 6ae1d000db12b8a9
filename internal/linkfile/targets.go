package linkfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// checkURLs refuses a table if the column of targets is uncertain. This is the case if another column has
// URLs too, and the name of the known one could also stand for short URLs, or if only the other one has URLs.
func (m *mapping) checkURLs(t *layout, rows [][]byte) error {
	at, other, has := t.column(fieldURL), "", false
	if t.reasons || t.product != generic || t.exact || t.about[at].chosen { // Open has accepted the original of rejected rows
		return nil
	}
	for _, row := range rows {
		cells, _ := t.split(row)
		for i, cell := range cells[:min(len(cells), len(t.names))] {
			switch {
			case i == at:
				has = has || hasURL([]byte(cell)) || hostName.MatchString(cell)
			case other == "" && startsURL.MatchString(cell) && m.mayHaveTargets(t.columns, i):
				other = t.label(i)
			}
		}
	}
	switch name := t.label(at); {
	case other == "":
		return nil
	case !has:
		return fmt.Errorf("%q contains no URLs, but %q does: use %s", name, other, mapFlag(other, fieldURL))
	case isVague(name):
		return fmt.Errorf("both %q and %q contain URLs: name the one with the targets, as in %s, or use %s", name, other, mapFlag(other, fieldURL), ignoreFlag(other))
	}
	return nil
}

// isVague reports whether a name can stand for targets as well as for short URLs.
func isVague(name string) bool {
	return slices.Contains([]string{"url", "urls", "link", "links"}, normal(name))
}

// mayHaveTargets reports whether nothing says what the URLs in a column are.
func (m *mapping) mayHaveTargets(c *columns, column int) bool {
	if about := c.about[column]; about.chosen || about.ignored {
		return false
	}
	r := m.riskOf(c.label(column))
	return c.fields[column] == "" && (r == nil || r == everyday) || c.fields[column] == fieldShort && isVague(c.label(column))
}

var errNoColumn = errors.New("no known column contains the URLs")

// noColumnError returns errNoColumn with the advice to map a column.
func noColumnError(name string) error {
	return fmt.Errorf("%w: name it, as in %s", errNoColumn, mapFlag(name, fieldURL))
}

// noTargets matches the names of columns whose URLs are not targets, but referrers or pictures.
var noTargets = regexp.MustCompile(`referr?er|visited|image|picture|photo|logo|icon|qrcode`)

// namedByContent reads a table whose header has no known name for the URLs. They must all be in one column.
func (m *mapping) namedByContent(p preview, first int, comma byte) (*layout, int, error) {
	t := layout{dialect: dialect{comma: comma}, headerRow: bytes.Clone(p.lines[first-1])}
	names, err := t.split(p.lines[first-1])
	if err != nil || len(names) < 2 {
		return nil, 0, errNoHeader
	}
	names = slices.Clone(names)
	t.columns, _ = m.columnsOf(names, "", false)
	var withURLs []int
	for _, row := range p.records(first, comma) {
		cells, _ := t.split(row)
		for i, cell := range cells {
			isURL := hasURL([]byte(cell))
			switch {
			case i < len(names) && names[i] == "" && strings.Trim(cell, spaces) != "" && (i > 0 || isURL):
				return nil, 0, errNoHeader // the line above is a title, not a header row
			case isURL && i >= len(names):
				return nil, 0, t.columnError(noColumnError("COLUMN"))
			case isURL && !slices.Contains(withURLs, i):
				withURLs = append(withURLs, i)
			}
		}
	}
	at, err := m.targetsAmong(t.columns, withURLs)
	if err != nil {
		return nil, 0, t.columnError(err)
	}
	t.use(at, fieldURL)
	t.about[at].added, t.guessed = false, names[at]
	names = slices.Clone(names)
	names[at] = fieldURL // a file of rejected rows may not contain URLs that identify the column
	t.headerRow = bytes.TrimSuffix(csvLine(comma, names...), []byte("\n"))
	return &t, p.at[first-1] + 1, nil
}

// targetsAmong returns the column with the targets, given those that contain URLs.
func (m *mapping) targetsAmong(c *columns, withURLs []int) (int, error) {
	var likely, others []int
	short := ""
	for _, i := range withURLs {
		switch {
		case c.about[i].ignored || c.about[i].chosen:
		case c.fields[i] == fieldShort || c.fields[i] == fieldCustom:
			short = cmp.Or(short, c.names[i])
		case m.mayHaveTargets(c, i):
			likely = append(likely, i)
		default:
			others = append(others, i)
		}
	}
	if likely == nil {
		likely = others
	}
	switch {
	case withURLs == nil: // no row with a URL can be parsed
		return 0, errNoHeader
	case likely == nil && short != "":
		return 0, fmt.Errorf("the file has short URLs (%s), but not their targets", short)
	case likely == nil || noTargets.MatchString(normal(c.names[likely[0]])):
		return 0, noColumnError("COLUMN")
	case len(likely) > 1:
		return 0, noColumnError(c.label(likely[0]))
	}
	return likely[0], nil
}

// ColumnError says that the column with the URLs is not known. Options.Map can name one of Columns.
type ColumnError struct {
	Err     error
	Columns []Column // without examples
}

func (e *ColumnError) Error() string { return e.Err.Error() }

func (e *ColumnError) Unwrap() error { return e.Err }

// columnError adds the columns to an error, unless that is nil.
func (c *columns) columnError(err error) error {
	if err == nil {
		return nil
	}
	e := &ColumnError{Err: err}
	for i, field := range c.fields[:min(len(c.fields), maxTallies)] {
		column := Column{Name: c.label(i), Field: field, Use: Imported}
		if field == "" {
			column.Use = Ignored
		}
		e.Columns = append(e.Columns, column)
	}
	return e
}
