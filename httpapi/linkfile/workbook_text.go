package linkfile

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx"
)

// sheetText chooses between the text and the hyperlink of each cell of a sheet.
type sheetText struct {
	left      int    // the first column with a value
	urlColumn int    // counted from the column left
	harmless  []bool // by column, counted in the same way; nil for a list of URLs
	firstLine int    // line of the first link

	doubts []doubt // of the rows that have been read but not checked, which a reader's buffer bounds
}

// doubt is a cell whose text may not be what it means.
type doubt struct {
	line, column int
	xlsx.Cell
}

// textOf returns the text for a cell, and notes any doubt about it.
func (s *sheetText) textOf(cell xlsx.Cell, line, column int) string {
	switch shown := strings.Trim(cell.Text, spaces); {
	case line < s.firstLine || s.urlColumn != column && s.urlColumn != anyColumn:
		cell.Link, cell.LinkUnknown = "", false
	case !isWebURL(cell.Link):
		cell.Link = ""
	case isWebURL(shown) &&
		(plainURL(shown) == plainURL(cell.Link) || isCutLink(cell.Link) && !isLabelOf(shown, cell.Link)): // spreadsheets rewrite the URLs that they link
		cell.Link = ""
	case isLabelOf(shown, cell.Link):
		if isCutLink(cell.Link) {
			s.doubts = append(s.doubts, doubt{line, column, cell})
		}
		return cell.Link
	}

	if cell.Link != "" || cell.LinkUnknown || cell.Converted || cell.Uncomputed {
		cell.Link = fmt.Sprintf("%.200s", cell.Link) // the buffer bounds only the texts
		s.doubts = append(s.doubts, doubt{line, column, cell})
	}
	return cell.Text
}

// check refuses a row whose link depends on a doubtful cell. s is nil for other files.
func (s *sheetText) check(m *mapping, row *Row) {
	for ; s != nil && len(s.doubts) > 0 && s.doubts[0].line <= row.Line; s.doubts = s.doubts[1:] {
		d := s.doubts[0]
		if d.line < row.Line {
			continue
		}

		name := fmt.Sprint(xlsx.ColumnName(s.left+d.column), d.line)
		switch {
		case d.Uncomputed && (d.column >= len(s.harmless) || !s.harmless[d.column]):
			row.Fault = fmt.Errorf("the workbook lacks the result of the formula in cell %s: open it in a spreadsheet, and save it", name)
		case d.LinkUnknown:
			row.Fault = fmt.Errorf("the workbook lacks the target of the HYPERLINK formula in cell %s: remove the second argument, so that the cell shows the URL", name)
		case isCutLink(d.Link):
			row.Fault = fmt.Errorf("the spreadsheet may have cut off the hyperlink of cell %s: put the whole URL into the cell", name)
		case d.Link != "" && isWebURL(strings.Trim(d.Text, spaces)):
			m.count(row.Line, "the link leads to the URL that the cell shows, although its hyperlink has another one")
		case d.Link != "":
			row.Fault = fmt.Errorf("cell %s shows one URL, but its hyperlink leads to %q: remove the hyperlink, or correct the text", name, d.Link)
		case d.Converted && row.Fault == nil && d.Text == row.Link.Alias:
			row.Fault = fmt.Errorf("the spreadsheet has turned the short code in cell %s into a date or a rounded number: format the cell as text, and type it again", name)
		}
	}
}

// isCutLink reports whether a hyperlink has the length to which LibreOffice shortens longer ones.
func isCutLink(link string) bool { return utf8.RuneCountInString(link) == 255 }

// bareURL matches a URL without its scheme, but not a mere name such as Node.js.
var bareURL = lazy.Regexp(`^(www\.\S+|[\w-]+(\.[\w-]+)*\.[a-zA-Z]{2,}/\S*)$`)

// isLabelOf reports whether a text stands for its hyperlink. Otherwise it is another URL: a
// cell keeps its hyperlink when somebody edits its text.
func isLabelOf(text, link string) bool {
	if bareURL().MatchString(text) && strings.Contains(plainURL(link), strings.Trim(plainURL("://"+text), ":/")) {
		return true
	}
	return !isWebURL(text) && !bareURL().MatchString(text) ||
		strings.HasSuffix(text, "…") ||
		strings.HasSuffix(text, "...")
}

func isWebURL(text string) bool {
	scheme, _, found := strings.Cut(text[:min(len(text), len("https://"))], "://")
	return found && (strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "http"))
}

// plainURL returns a URL without the differences that spreadsheets cause: escapes, the case of
// the host, a last / or #.
func plainURL(text string) string {
	scheme, rest, _ := strings.Cut(unescaped(text), "://")
	end := strings.IndexAny(rest+"/", "/?#")
	return strings.ToLower(scheme+"://"+rest[:end]) + "/" + strings.Trim(rest[end:], "/#")
}
