package linkfile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

var (
	// asides matches the names of columns whose URLs are not targets: pictures, notes, and the
	// references of an API.
	asides = lazy.Regexp(`\b(image|img|picture|photo|logo|(fav)?icon|avatar|thumb(nail)?|cover|screenshot|qr( ?code)?|referr?er|visited|webhook)s?( (url|link|src|\d+))*($| \.)|` +
		`\b(note|comment|description|remark|notiz|bemerkung|kommentar|beschreibung)s?( \d+)?($| \.)|\b(self|user|author|creator|owner) \.|(^|\. )self$|^links \. (\w+ \. )?href$`)
	linkStart = lazy.Regexp(`^(www\.|[a-z\d-]+(\.[a-z\d-]+)*\.[a-z]{2,}/)\S+$`)
	shortURL  = lazy.Regexp(`^(?:https?://)?([^/]+)/[^/?]+/?$`)
)

// maxLinkWords tells a few URLs with their conditions from a sentence that mentions one.
const maxLinkWords = 3

// isAddress reports whether a value is one or several URLs, perhaps without a scheme.
func isAddress(value string) bool {
	return isWebURL(value) ||
		strings.Count(value, " ") < maxLinkWords*strings.Count(value, "://") ||
		strings.Contains(value, ".") && linkStart().MatchString(value)
}

// mayBeTarget reports whether the address in a column could be meant instead of target.
func mayBeTarget(name, address, target string) bool {
	return address != target && (isSamePage(address, target) || !asides().MatchString(wordsOf(name)))
}

func isSamePage(a, b string) bool {
	a, _, _ = strings.Cut(a, "?")
	b, _, _ = strings.Cut(b, "?")
	return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/")
}

// isSettled reports whether the user has named the column of targets.
func (c *columns) isSettled() bool { return c.about[c.column(fieldURL)].chosen }

// checkURLs refuses a table if another column could have the targets. For the files of
// products, and for rows after the preview, judge refuses single rows instead.
func (t *layout) checkURLs(rows [][]string) error {
	hasRival, hasTargets := false, false
	for _, cells := range rows {
		target := t.cell(cells, fieldURL)
		hasTargets = hasTargets || looksLikeTarget(target)
		t.doubtShortURL(cells, target)
		for i := range min(len(cells), len(t.names)) {
			hasRival = hasRival || t.isRival(i, strings.Trim(cells[i], spaces), target)
		}
	}

	// Open has accepted the original of a file of rejected rows.
	isCertain := t.rejected || t.product != generic || t.exact
	if !hasRival || isCertain || t.isSettled() {
		return nil
	}
	return rivalsError(t.label(t.column(fieldURL)), t.otherURLs(rows), hasTargets)
}

// looksLikeTarget reports whether a cell has a URL or a host name. A number does not count,
// because a column called Long may have a longitude.
func looksLikeTarget(cell string) bool {
	return isWebURL(cell) && isBare(cell) && cell[len(cell)-1] != '/' || // spares most cells the regular expressions
		hasURL([]byte(cell)) || hostName().MatchString(cell) && !digits().MatchString(letters(cell))
}

// doubtShortURL takes the field from a column of short URLs that has a vague name, if a row shows
// that it has something else.
func (c *columns) doubtShortURL(cells []string, target string) {
	at := c.column(fieldShort)
	if at < 0 || !isVague(c.label(at)) || c.about[at].chosen || target == "" {
		return
	}

	short := c.cell(cells, fieldShort)
	if isSamePage(short, target) || strings.Contains(short, "=") {
		c.fields[at] = ""
		c.used = slices.DeleteFunc(c.used, func(i int) bool { return i == at })
	}
}

// rivalsError asks the user to choose between the column name and the others. hasTargets says
// whether the first has any URLs.
func rivalsError(name string, others []string, hasTargets bool) error {
	if !hasTargets {
		verb := "do"
		if len(others) == 1 {
			verb = "does"
		}
		return advise(fmt.Errorf("%q contains no URLs, but %s %s", name, quoteNames(others), verb), urlAdvice(others)...)
	}

	all := slices.Insert(others, 0, name)
	subject := quoteNames(all)
	if len(all) == 2 {
		subject = "both " + subject
	}
	advice := urlAdvice(all)
	advice[0].When = "to name the one with the targets"
	return advise(fmt.Errorf("%s contain URLs", subject), advice...)
}

// otherURLs returns the names of the columns that the user can choose instead of the one with the
// field url. That includes pictures and notes, which alone would not raise the question.
func (c *columns) otherURLs(rows [][]string) (names []string) {
	for i, field := range c.fields {
		isFree := field == "" || field == fieldCode || field == fieldShort && isVague(c.label(i))
		if !isFree || c.about[i].chosen || c.about[i].ignored || len(names) == maxListed {
			continue
		}

		hasAddress := func(cells []string) bool { return i < len(cells) && isAddress(strings.Trim(cells[i], spaces)) }
		if slices.ContainsFunc(rows, hasAddress) {
			names = append(names, c.label(i))
		}
	}
	return names
}

// quoteNames returns names for a sentence: "a", "b" and "c".
func quoteNames(names []string) string {
	var text strings.Builder
	for i, name := range names {
		switch {
		case i > 0 && i == len(names)-1:
			text.WriteString(" and ")
		case i > 0:
			text.WriteString(", ")
		}
		fmt.Fprintf(&text, "%q", clip(name))
	}
	return text.String()
}

// isRival reports whether a cell could be meant instead of the target of its row.
func (c *columns) isRival(column int, cell, target string) bool {
	if about := c.about[column]; about.chosen || about.ignored || !isAddress(cell) {
		return false
	}
	if c.fields[column] == fieldShort && isVague(c.label(column)) {
		short := shortURL().FindStringSubmatch(cell)
		return short == nil ||
			strings.Contains(target, short[1]+"/") ||
			isVague(c.label(c.column(fieldURL))) ||
			!strings.Contains(target, ".") && target != ""
	}
	return (c.fields[column] == "" || c.fields[column] == fieldCode && !shortURL().MatchString(cell)) &&
		mayBeTarget(c.label(column), cell, target)
}

// isVague reports whether a name can stand for targets as well as for short URLs.
func isVague(name string) bool {
	return slices.Contains([]string{"url", "urls", "link", "links"}, normal(name))
}

var (
	errNoColumn  = errors.New("no known column contains the URLs")
	errNoTargets = errors.New("no column has target URLs: add a column url, whose cells start with http:// or https://")
)

// noColumnError returns errNoColumn with the advice to map one of some columns.
func noColumnError(names ...string) error {
	return advise(errNoColumn, urlAdvice(names)...)
}

// findURLs gives the field url to a column of a table whose header has no known name for it. It
// takes the first column that has URLs, and checkTable objects if there are others.
func (m *mapping) findURLs(t *layout, rows [][]byte) error {
	all := t.splitAll(rows)
	at, fault := -1, errNoHeader // if no row with a URL can be parsed
	partial := -1                // of the columns for some visitors, the one that is most likely to suit all
	for _, cells := range all {
		for i, cell := range cells {
			switch {
			case !hasURL([]byte(cell)):
			case i >= len(t.names), !isAddress(strings.Trim(cell, spaces)):
				fault = noColumnError("")
			case t.fields[i] == fieldShort || t.fields[i] == fieldCustom:
				fault = fmt.Errorf("the file has short URLs (%s), but not their targets", t.names[i])
			case m.DomainAt != nil && slices.Contains(ruleFields, t.fields[i]): // it would replace the target for all
				if partial < 0 || t.fields[i] == fieldDesktop {
					partial = i
				}
				fault = fmt.Errorf("%q has the targets of only some visitors: add a column url for all others, or send all visitors there with %s",
					t.label(partial), mapAdvice(t.label(partial), fieldURL).flag())
			case t.about[i].ignored || t.about[i].chosen || asides().MatchString(wordsOf(t.names[i])):
				fault = noColumnError("")
			case at < 0 || t.fields[at] != "" && t.fields[i] == "": // a title may be a URL too
				at = i
			}
		}
	}
	if at < 0 {
		return m.columnError(t.columns, all, fault)
	}
	if strings.Trim(t.names[at], spaces) == "" { // the header may be a title
		return m.columnError(t.columns, all, noColumnError(t.label(at)))
	}

	t.use(at, fieldURL)
	m.note(fmt.Sprintf("the URLs are those of the column %q", t.label(at)))

	names := slices.Clone(t.names)
	names[at] = fieldURL // a file of rejected rows may not contain URLs that identify the column
	t.headerRow = bytes.TrimSuffix(textfile.CSVLine(t.Comma, names...), []byte("\n"))
	return m.columnError(t.columns, all, t.checkURLs(all))
}

// ColumnError says that no column is known to have a field that the import needs. Options.Map can
// name one of Columns.
type ColumnError struct {
	error
	Field   string // "url" or "code"
	Columns []Column
}

func (e *ColumnError) Unwrap() error { return e.error }

// columnError adds the columns to an error about the one with the URLs, unless the error is nil.
// rows give the examples.
func (m *mapping) columnError(c *columns, rows [][]string, err error) error {
	if err == nil {
		return nil
	}

	e := &ColumnError{error: err, Field: fieldURL}
	for i, field := range c.fields[:min(len(c.fields), maxTallies)] {
		t := tally{secret: m.isSecret(c.label(i), field)}
		t.Column = Column{Name: c.label(i), Field: field, Use: Imported}
		if field == "" || field == fieldURL { // the user has yet to choose that one
			t.Field, t.Use = "", Ignored
		}

		for _, cells := range rows {
			if i < len(cells) {
				t.offerExample(strings.Trim(cells[i], spaces))
			}
		}
		e.Columns = append(e.Columns, t.Column)
	}
	return e
}
