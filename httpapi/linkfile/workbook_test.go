package linkfile

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx/xlsxtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// readBook returns the notes and the rows of a workbook that comes through a pipe, and its error.
func readBook(book xlsxtest.Book, o Options) string {
	book.Styles = `<cellXfs><xf/><xf numFmtId="14"/><xf numFmtId="22"/></cellXfs>`
	f, err := Open(iotest.HalfReader(bytes.NewReader(book.File())), o)
	if err != nil {
		return err.Error()
	}
	text := strings.Join(f.Notes(), "\n") + "\n"
	for {
		row, err := f.Next()
		switch l := row.Link; {
		case err == io.EOF:
			return text + strings.Join(f.Notes(), "\n")
		case err != nil:
			return text + err.Error()
		case row.Fault != nil:
			text += fmt.Sprintf("%d: %v\n", row.Line, row.Fault)
		default:
			text += fmt.Sprintf("%d: %s|%s|%s|%s\n", row.Line, l.URL, l.Alias, l.Title, strings.TrimPrefix(l.ExpiresAt.Format(time.DateOnly), "0001-01-01"))
		}
	}
}

func TestWorkbookCells(t *testing.T) {
	const date = `<c s="1"><v>46418</v></c>`
	long := "https://a.test/" + strings.Repeat("x", 300)
	for name, c := range map[string]struct {
		sheet xlsxtest.Sheet
		want  []string
	}{
		"a table below a title": {xlsxtest.Sheet{
			Rows: xlsxtest.Rows("", "|Our links", "", "|URL|Alias|Title|expires_at",
				"|https://a.test/1,2|<c><v>123</v></c>|two\n\"lines\"|"+date, "", "|https://a.test/2") +
				strings.Replace(xlsxtest.Rows("|https://a.test/3"), "<row", `<row hidden="1"`, 1),
			Links: map[string]string{"B2": "https://company.test/"}},
			[]string{"5: https://a.test/1,2|123|two \"lines\"|2027-01-31\n7: https://a.test/2|||\n8: https://a.test/3|||\n"}},
		"hyperlinks": {xlsxtest.Sheet{
			Rows: xlsxtest.Rows("title|url", "Sale|open", "|https://A.test/ü", "|https://a.test/new", "|https://a.test/lo…",
				`|<c><f>HYPERLINK("https://a.test/f","open")</f><v/></c>`),
			Links: map[string]string{"A2": "https://wiki.test/", "B2": "https://a.test/sale", "B3": "https://a.test/%C3%BC", "B4": "https://a.test/old", "B5": "https://a.test/long"}},
			[]string{"2: https://a.test/sale||Sale|\n3: https://A.test/ü|||\n", "4: https://a.test/new|||\n", "in line 4, the link leads to the URL that the cell shows",
				"5: https://a.test/long|||\n6: https://a.test/f|||\n"}},
		"shortened hyperlinks": {xlsxtest.Sheet{Rows: xlsxtest.Rows("url|title", "https://a.test/e#", long, "open"),
			Links: map[string]string{"A2": "https://a.test/e", "A3": long[:255], "A4": long[:255]}},
			[]string{"2: https://a.test/e#|||\n3: " + long + "|||\n4: the spreadsheet may have cut off"}},
		"a day and a midnight": {xlsxtest.Sheet{Rows: xlsxtest.Rows("url|Valid until", "https://a.test/|"+date, `https://a.test/|<c s="2"><v>46418</v></c>`)},
			[]string{"2: https://a.test/|||2027-02-01\n3: https://a.test/|||2027-01-31\n"}},
		"only hyperlinks": {xlsxtest.Sheet{Rows: xlsxtest.Rows("Link|Title", "open|A", "open|B"), Links: map[string]string{"A2": "https://a.test/", "A3": "https://b.test/"}},
			[]string{"2: https://a.test/||A|\n3: https://b.test/||B|\n"}},
		"URLs without a scheme": {xlsxtest.Sheet{Rows: xlsxtest.Rows("url|title", "www.A.test", "a.test/sale", "a.test/new"),
			Links: map[string]string{"A2": "http://www.a.test/", "A3": "https://a.test/sale?utm_id=1", "A4": "https://a.test/old"}},
			[]string{"2: http://www.a.test/|||\n3: https://a.test/sale?utm_id=1|||\n4: cell A4 shows one URL"}},
		"a list": {xlsxtest.Sheet{Rows: xlsxtest.Rows("|Shop", "|https://a.test/1,2", "|Blog"), Links: map[string]string{"B1": "https://shop.test/", "B3": "https://blog.test/"}},
			[]string{"1: https://shop.test/|||\n2: https://a.test/1,2|||\n3: https://blog.test/|||\n"}},
		"targets that are computed": {xlsxtest.Sheet{Rows: xlsxtest.Rows("url|title",
			`<c t="str"><f>HYPERLINK(CONCAT(B2,"?a=)"),B2)</f><v>https://a.test/</v></c>`,
			`<c t="str"><f>HYPERLINK(CONCAT(B3,",b"))</f><v>https://a.test/,b</v></c>|<c t="str"><f>HYPERLINK(Z9,"A")</f><v>A</v></c>`)},
			[]string{"2: the workbook lacks the target of the HYPERLINK formula in cell A2", "3: https://a.test/,b||A|\n"}},
		"text that looks like a number": {xlsxtest.Sheet{Rows: xlsxtest.Rows("url|alias", "https://a.test/|1001.0")},
			[]string{"2: https://a.test/|1001.0||\n"}},
		"six unknown columns": {xlsxtest.Sheet{Rows: xlsxtest.Rows("Was|Ziel|Notiz|Wann|Wer|Zahl", "Sale|https://a.test/|x||me")},
			[]string{`the column "Ziel"`, "2: https://a.test/|||\n"}},
		"doubtful cells": {xlsxtest.Sheet{Rows: xlsxtest.Rows("url|alias|title|notes", "https://a.test/|"+date, "https://a.test/||<c><f>A3</f></c>", "https://a.test/|||<c><f>A4</f></c>")},
			[]string{"2: the spreadsheet has turned the short code in cell B2 into a date", "3: the workbook lacks the result of the formula in cell C3", "4: https://a.test/|||\n"}},
	} {
		got := readBook(xlsxtest.Book{Sheets: []xlsxtest.Sheet{c.sheet}}, Options{HiddenRows: new(true)})
		for _, want := range c.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s:\n%s\nwant %s", name, got, want)
			}
		}
	}
}

func TestWorkbookSheets(t *testing.T) {
	links := func(name, state string) xlsxtest.Sheet {
		return xlsxtest.Sheet{Name: name, State: state, Rows: xlsxtest.Rows("url", "https://a.test/"+name)}
	}
	cover := xlsxtest.Sheet{Name: "Cover", Rows: xlsxtest.Rows("Read this first", "Ask the web team")}
	wrong := xlsxtest.Sheet{Name: "Wrong", Rows: xlsxtest.Rows("https://a.test/|a|b", "https://b.test/|c|d")}
	for want, book := range map[string]xlsxtest.Book{
		`of the sheet "A"` + "\n2: https://a.test/A":                             {Sheets: []xlsxtest.Sheet{{Name: "Empty"}, links("A", "")}},
		`of the sheet "A"; other sheets have data and are not imported: "Cover"`: {Sheets: []xlsxtest.Sheet{cover, links("A", "")}},
		`has links in "Old" (hidden), "A B": use --sheet Old or --sheet 'A B'`:   {Sheets: []xlsxtest.Sheet{cover, links("Old", "veryHidden"), links("A B", "")}},
		`has links in "A", "B"`:       {Settings: `<workbookView activeTab="1"/>`, Sheets: []xlsxtest.Sheet{links("A", ""), links("B", "")}},
		`has links in "Wrong", "A"`:   {Sheets: []xlsxtest.Sheet{wrong, links("A", "")}},
		`sheet "Wrong": line 1`:       {Sheets: []xlsxtest.Sheet{cover, wrong}},
		`sheet "Cover": `:             {Sheets: []xlsxtest.Sheet{cover}},
		`has links in "Old" (hidden)`: {Sheets: []xlsxtest.Sheet{links("Old", "hidden")}},
		"(.ods): save it as .xlsx":    {Parts: map[string]string{"_mimetype": "application/vnd.oasis.opendocument.spreadsheet"}},
		"is a ZIP archive":            {Parts: map[string]string{"_rels/.rels": ""}},
	} {
		if got := readBook(book, Options{}); !strings.Contains(got, want) {
			t.Errorf("%s\nwant %s", got, want)
		}
	}

	both := xlsxtest.Book{Settings: `<workbookView activeTab="1"/>`, Sheets: []xlsxtest.Sheet{links("A", "hidden"), links("B", "")}}
	check.Contains(t, readBook(both, Options{Sheet: "a"}), "2: https://a.test/A")
	check.Contains(t, readBook(both, Options{AnySheet: true}), "2: https://a.test/B")
	check.Contains(t, readBook(both, Options{Sheet: "C"}), `no sheet "C" with data, only "A" (hidden), "B"`)
	check.Contains(t, describe("https://a.test/\n", Options{Sheet: "A"}), "no workbook: leave out --sheet A")

	if _, err := Open(strings.NewReader("\xd0\xcf\x11\xe0"), Options{}); err == nil ||
		!strings.Contains(err.Error(), "without a password") {
		t.Errorf("an encrypted workbook: got %v, want an error with %q", err, "without a password")
	}
}

func TestWorkbookLineBreaks(t *testing.T) {
	sheet := xlsxtest.Sheet{Rows: xlsxtest.Rows("Link|Custom\nLink|Destination\nURL", "bit.ly/a|bit.ly/b\nbit.ly/c|https://a.test/")}
	f, err := Open(bytes.NewReader(xlsxtest.Book{Sheets: []xlsxtest.Sheet{sheet}}.File()), Options{KeepCodes: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"b", "c"} {
		if row, err := f.Next(); err != nil || row.Link.Alias != want {
			t.Errorf("%+v, %v; want the alias %s", row, err, want)
		}
	}
}

func TestHiddenRowsNeedADecision(t *testing.T) {
	hidden := func(row string) string { return strings.Replace(xlsxtest.Rows(row), "<row", `<row hidden="1"`, 1) }
	read := func(rows string, choice *bool) string {
		return readBook(xlsxtest.Book{Sheets: []xlsxtest.Sheet{{Rows: rows}}}, Options{HiddenRows: choice})
	}

	filtered := xlsxtest.Rows("url|alias") + hidden("https://a.test/|draft") + xlsxtest.Rows("https://b.test/|shown")
	check.Contains(t, read(filtered, nil), "line 2: the row is hidden or filtered out; to import such rows too, use --hidden-rows=true")
	check.Contains(t, read(filtered, new(true)), "2: https://a.test/|draft||\n3: https://b.test/|shown||\n")
	check.Contains(t, read(filtered, new(false)), "\"\n3: https://b.test/|shown||\nin line 2, the row is hidden")
	check.Contains(t, read(hidden("url|alias")+xlsxtest.Rows("https://b.test/|shown"), nil), "2: https://b.test/|shown")
}
