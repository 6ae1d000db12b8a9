package linkfile

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// urlList reads a list of URLs, one per line. It writes rejected rows as CSV. With the format "urls", it uses each
// line unchanged.
type urlList struct {
	m     *mapping
	lines *rowfile.Lines
}

func (m *mapping) openList(l *rowfile.Lines, p *rowfile.Preview) (source, error) {
	urls := 0
	for _, line := range p.Lines {
		if target := unwrap(string(line)); hasURL([]byte(target)) && !strings.ContainsAny(target, blanks) ||
			hostName().MatchString(target) {
			urls++
		}
	}

	if urls*4 < len(p.Lines) {
		return nil, fmt.Errorf("line %d: the file is a text with a few links, or a table without a header row: want one URL per line", p.Number(0))
	}

	if len(p.Lines) > 1 && !hasURL(p.Lines[0]) && !hostName().Match(p.Lines[0]) && !isTarget(string(p.Lines[0])) && hasURL(p.Lines[1]) {
		l.SkipTo(p.Number(0) + 1)
		m.note("the first line is a heading: " + strings.TrimSpace(string(p.Lines[0])))
	}
	return urlList{m: m, lines: l}, m.checkNames()
}

func (u urlList) next() record {
	r := nextLine(u.lines)
	if r.err == nil && u.m.Format != "urls" && !hasURL(r.source) { // a table may have been appended
		noHeader := rowfile.FirstHeader{Vocabulary: u.m.vocabulary(), Main: math.MaxInt}
		_, r.err = noHeader.IsRepeatedBy(r.line, r.source, nil)
	}
	return r
}

func (u urlList) convert(_ record, row *Row) {
	row.Link.URL = string(row.Source)
	if u.m.Format == "urls" {
		return
	}

	line := strings.Trim(row.Link.URL, spaces)
	row.Link.URL, row.Fault = pastedURL(row.Link.URL)

	// Quotes around the whole line say where the URL ends, as in a table.
	note := ""
	if cell := string(rowfile.Unquoted([]byte(line))); u.m.sheet != nil || cell != line {
		row.Link.URL, note, row.Fault = cellURL(strings.Trim(cell, spaces))
	}
	if strings.Contains(row.Link.URL, `"`) && quotedCells().MatchString(line) {
		row.Fault = errNoHeader
	}
	if note == "" && u.m.sheet == nil && row.Link.URL != line {
		note = noteTrimmed
	}

	if note != "" && row.Fault == nil {
		u.m.count(row.Line, note)
	}
}

// cellURL returns the target URL in a table cell that a person may have filled in. note, if not "", tells the user what
// was removed or looks suspicious.
//
// Normally the whole cell is the target, even if its path ends with punctuation. But if something precedes the URL,
// such as a quote or a bracket, the cell cannot be a URL as it is. cellURL then trims both ends, as for a line of a
// plain list.
func cellURL(cell string) (target, note string, err error) {
	if bare, found := cutHostPadding(cell); found {
		return bare, notePaddingHost, checkTarget(bare)
	}

	trimmed, err := pastedURL(cell)
	switch {
	case trimmed == "" || !strings.HasPrefix(cell, trimmed):
		return trimmed, noteTrimmed, err
	case err == errStop, err == nil && trimmed != cell:
		return cell, notePunctuation, checkTarget(cell)
	}
	return cell, "", err
}

const (
	noteTrimmed     = "characters around the URL are removed, such as quotes, brackets or a final comma"
	notePunctuation = "the URL ends with punctuation, which is kept as a part of it"
)

var (
	errStop     = errors.New("the URL ends with a full stop: remove it, or write %2E if it belongs to the URL")
	errCut      = errors.New("the URL ends with …, so it was cut off: copy all of it")
	errHTML     = errors.New("there is HTML around the URL")
	errTwoURLs  = errors.New("there are several URLs")
	twoURLs     = lazy.Regexp(`(?i)^([^?#]*[,;|]|https?://[^?#%]*[a-z0-9])https?://`)
	quotedCells = lazy.Regexp(`^"[^"]*"[,;\t|]+"`)
	htmlTag     = lazy.Regexp(`^[^?#]*</?[a-zA-Z]`)
)

// pastedURL removes what was copied along with a URL, such as quotes, brackets and commas.
//
// A final full stop is never removed, because it may either belong to the URL or end a sentence. pastedURL returns an
// error for such a URL, so that the user decides. The exception is a URL that contains /wiki/, as in
// "/wiki/Apple_Inc.", which is accepted with its full stop.
func pastedURL(text string) (string, error) {
	if rest := text[min(len(text), len("https:")):]; strings.Contains(rest, "://") && twoURLs().MatchString(text) {
		return text, errTwoURLs
	}
	if isBare(text) {
		return text, checkTarget(text)
	}

	target := unwrap(text)
	if target == "" {
		return "", errNoURL
	}

	switch isWiki := strings.Contains(target, "/wiki/"); {
	case strings.HasSuffix(target, "…") && !isWiki:
		return target, errCut
	case strings.HasSuffix(target, ".") && !isWiki:
		return target, errStop
	case htmlTag().MatchString(target):
		return target, errHTML
	}
	return target, checkTarget(target)
}

// isBare reports whether nothing can surround the URL. It is fast, and true for most URLs.
func isBare(text string) bool {
	if !strings.HasPrefix(text, "http") || strings.Contains(text, "<") {
		return false
	}
	last := text[len(text)-1]
	return last == '/' || '0' <= last && last <= '9' || 'a' <= last && last <= 'z' || 'A' <= last && last <= 'Z'
}

// maxWrapped is twice the length of the longest URL. unwrap counts the brackets again for each
// one that it removes.
const maxWrapped = 4096

// unwrap removes the bullet, quotes, brackets, commas and semicolons around a URL.
func unwrap(text string) string {
	text = rowfile.WithoutBullet(text)
	for {
		before := text
		text = strings.TrimRight(text, ",;"+spaces)
		if len(text) > maxWrapped {
			return text
		}

		for _, pair := range []string{`""`, "''", "<>", "()", "[]", "{}", "“”", "‘’", "„“", "«»", "``"} {
			runes := []rune(pair)
			open, close := string(runes[0]), string(runes[1])
			inner, found := strings.CutSuffix(text, close)
			if !found {
				continue
			}
			isOdd := strings.Count(text, close) > strings.Count(text, open) ||
				open == close && strings.Count(text, open)%2 == 1
			if isOdd || strings.HasPrefix(inner, open) {
				text = strings.TrimPrefix(inner, open)
			}
		}

		if text == before {
			return text
		}
	}
}

func (urlList) Header() []byte { return textfile.CSVLine(',', reasonColumn, "url") }

// Reject writes the URL without what was around it, because a table would keep that.
func (urlList) Reject(row Row, reason string) []byte {
	target := string(row.Source)
	if row.Fault == nil && row.Link.URL != "" {
		target = row.Link.URL
	}
	return inertRow(textfile.CSVLine(',', textfile.Inert(reason), target), ',', true)
}

// nextLine returns the next line that is not blank as a record without cells.
func nextLine(lines *rowfile.Lines) record {
	text, err := lines.NextText()
	r := record{line: lines.Number, source: bytes.Clone(text), err: err}
	if err == rowfile.ErrLongLine {
		r.fault, r.err = err, nil
	}
	return r
}
