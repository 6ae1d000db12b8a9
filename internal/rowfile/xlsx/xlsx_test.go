package xlsx

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx/xlsxtest"
)

// read returns the rows of the first sheet, one in each line.
func read(file []byte) (string, error) {
	book, err := Open(bytes.NewReader(file), Limits{})
	if err != nil || len(book.Sheets) == 0 {
		return "", err
	}
	if err := book.Sheets[0].Scan(func(Row) {}); err != nil {
		return "", err
	}
	var lines []string
	for rows := book.Sheets[0].Rows(); ; {
		row, err := rows.Next()
		if err == io.EOF {
			return strings.Join(lines, "\n"), nil
		} else if err != nil {
			return "", err
		}
		var cells []string
		for _, c := range row.Cells {
			if c.Link != "" {
				c.Text += ">" + c.Link
			}
			if c.Converted {
				c.Text += " (converted)"
			}
			if c.Uncomputed {
				c.Text += " (uncomputed)"
			}
			cells = append(cells, c.Text)
		}
		lines = append(lines, fmt.Sprint(row.Number, ": ", strings.Join(cells, "|")))
	}
}

func withRows(rows string) xlsxtest.Book {
	return xlsxtest.Book{
		Sheets: []xlsxtest.Sheet{{Rows: rows}},
		Strings: `<si><t>first</t></si><si><r><rPr><b/></rPr><t>東京</t></r> <r><t xml:space="preserve"> a&amp;b</t></r><rPh><t>トウキョウ</t></rPh></si>` +
			`<si><t>a_x000D_b_x005F_x000D__xD83D__xDE00_</t></si>`,
		Styles: `<numFmts><numFmt numFmtId="164" formatCode="[$-407]dd/mm/yy\ hh:mm;@"/><numFmt numFmtId="165" formatCode="00000"/>` +
			`<numFmt numFmtId="166" formatCode="[Red]#,##0 &quot;days&quot;\m"/><numFmt numFmtId="167" formatCode="General"/></numFmts>` +
			`<cellStyleXfs><xf numFmtId="14"/></cellStyleXfs>` +
			`<cellXfs><xf numFmtId="167"/><xf numFmtId="14"/><xf numFmtId="164"/><xf numFmtId="165"/><xf numFmtId="166"/><xf numFmtId="11"/></cellXfs>` +
			`<dxfs><dxf><numFmt numFmtId="165" formatCode="yy"/></dxf></dxfs>`,
	}
}

func TestValues(t *testing.T) {
	for cell, want := range map[string]string{
		`<c t="s"><v>0</v></c>`:                           "first",
		`<c t="s"><v>1</v></c>`:                           "東京 a&b",
		`<c t="s"><v>2</v></c>`:                           "a\rb_x000D_\U0001f600",
		`<x:c r="C1" t="b"><x:v>0</x:v></x:c>`:            "||FALSE",
		`<c t="e"><v>#N/A</v></c>`:                        "#N/A",
		`<c><v>123456</v></c>`:                            "123456",
		`<c><v>1.234567E+11</v></c>`:                      "123456700000",
		`<c><v>0.30000000000000004</v></c>`:               "0.3",
		`<c><v>1.2345678901234501E+17</v></c>`:            "123456789012345000 (converted)",
		`<c s="3"><v>123</v></c>`:                         "00123",
		`<c s="4"><v>1000</v></c>`:                        "1000",
		`<c s="5"><v>100000</v></c>`:                      "100000 (converted)",
		`<c s="99"><v>7</v></c>`:                          "7",
		`<c s="1"><v>46418</v></c>`:                       "2027-01-31 (converted)",
		`<c s="2"><v>46418.520833333328</v></c>`:          "2027-01-31 12:30:00 (converted)",
		`<c s="2"><v>0.5</v></c>`:                         "12:00:00 (converted)",
		`<c t="d"><v>2027-01-31T12:00:00</v></c>`:         "2027-01-31T12:00:00 (converted)",
		`<c t="str"><f>A9</f><v>x</v></c>`:                "x",
		`<c t="str"><f>A9</f><v/></c><c><v>1</v></c>`:     "|1",
		`<c t="str"><f>A9</f></c>`:                        "=A9 (uncomputed)",
		`<c><f>A9*2</f><v>0</v></c>`:                      "0",
		`<c><f>A9*2</f><v/></c>`:                          "=A9*2 (uncomputed)",
		`<c t="str"><f>HYPERLINK(B2)</f><v>x</v></c>`:     "x",
		`<c><f>HYPERLINK("a,""b""", "c")</f><v>1</v></c>`: `1>a,"b"`,
	} {
		if got, err := read(withRows(xlsxtest.Rows(cell)).File()); got != "1: "+want || err != nil {
			t.Errorf("%s: %q, %v; want %q", cell, got, err, want)
		}
	}
}

func TestSettings(t *testing.T) {
	book := withRows(xlsxtest.Rows(`<c s="1"><v>44956</v></c><c><f>A9</f><v>0</v></c>`))
	book.Settings = `<workbookPr date1904="true"/><calcPr fullCalcOnLoad="1"/>` +
		`<extLst><ext><x15:workbookPr chartTrackingRefBase="1"/></ext></extLst>` // as Excel adds
	want := "1: 2027-01-31 (converted)|=A9 (uncomputed)"
	if got, err := read(book.File()); got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestHyperlinksAndMergedCells(t *testing.T) {
	book := xlsxtest.Book{Sheets: []xlsxtest.Sheet{{
		Rows: xlsxtest.Rows(
			`a|<c t="str"><f t="shared" si="0">HYPERLINK("https://f/"&amp;$A1,"open")</f><v>open</v></c>|merged`,
			`b|<c t="str"><f t="shared" si="0"/><v>open</v></c>`,
			"", "c|plain", `d|<c t="str"><f t="shared" si="1"/><v>other</v></c>`) + `<row r="9"><c r="B9"><v>1</v></c></row>`,
		After: `<mergeCells><mergeCell ref="C1:D4"/></mergeCells>`,
		Links: map[string]string{"A1": "https://a/?x&y#top", "A2:A4": "https://b/", "A5": "#Sheet2!A1", "C1": "https://c/"},
	}}}
	const want = `1: a>https://a/?x&y#top|open>https://f/a|merged>https://c/
2: b>https://b/|open>https://f/b|merged>https://c/
4: c>https://b/|plain|merged>https://c/
5: d|other
9: |1`
	if got, err := read(book.File()); got != want {
		t.Errorf("got %s, want %q\n%v", got, want, err)
	}
}

func TestRefusals(t *testing.T) {
	withPart := func(name, content string) []byte {
		book := withRows(xlsxtest.Rows("a"))
		book.Parts = map[string]string{name: content}
		return book.File()
	}
	long := strings.Repeat("x", maxText/2+1)
	shared := withRows(xlsxtest.Rows(`<c t="s"><v>0</v></c><c t="s"><v>0</v></c>`))
	shared.Strings = "<si><t>" + long + "</t></si>"
	repeated := shared
	repeated.Sheets = []xlsxtest.Sheet{{Rows: strings.Repeat(xlsxtest.Rows(`<c t="s"><v>0</v></c>`), 2*maxUnpacked/maxText)}}
	whole := withRows(xlsxtest.Rows("original")).File()
	huge := bytes.Clone(whole)
	const sizeAt, nameAt = 24, 46 // in an entry of the directory
	copy(huge[bytes.LastIndex(huge, []byte("xl/worksheets/sheet0.xml"))-nameAt+sizeAt:], "\x00\x00\x00\x40")

	for i, c := range []struct {
		file []byte
		want string
	}{
		{whole[:len(whole)/2], "download it again"},
		{bytes.Replace(whole, []byte("original"), []byte("replaced"), 1), "checksum"},
		{withPart("xl/worksheets/sheet0.xml", "<worksheet><sheetData><row>"), "unexpected EOF"},
		{withPart("xl/_rels/workbook.xml.rels", "<Relationships/>"), "it lacks"},
		{withPart("_rels/.rels", `<Relationship Type="officeDocument" Target="xl/workbook.bin"/>`), ".xlsb"},
		{withPart("_rels/.rels", `<Relationship Type="officeDocument" Target="word/document.xml"/>`), "not a workbook"},
		{withRows(xlsxtest.Rows(`<c t="s"><v>3</v></c>`)).File(), "text of cell A1"},
		{withRows(`<row r="2"/><row r="1"/>`).File(), "row 1 follows row 2"},
		{withRows(`<row r="1048577"/>`).File(), "more than 1048576 rows"},
		{withRows(xlsxtest.Rows(`<c r="XFD1"><v>1</v></c>`)).File(), "more than 512 columns"},
		{withRows("<!--" + long + long + "-->").File(), "1 MiB in one row"},
		{shared.File(), "1 MiB in one row"},
		{repeated.File(), "256 MiB of text"},
		{huge, "256 MiB when it is unpacked"},
		{withPart("more", strings.Repeat("PK\x01\x02", maxParts)), "10000 parts"},
	} {
		if _, err := read(c.file); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("file %d: %v, want %q", i, err, c.want)
		}
	}
}

// A formula without a text is a shared one only if it has a number.
func TestEmptyFormula(t *testing.T) {
	book := withRows(xlsxtest.Rows(`<c><f>HYPERLINK("https://a/",1)</f><v>1</v></c>`, `<c><f ca="1"/><v>2</v></c>`))
	want := "1: 1>https://a/\n2: 2"
	if got, err := read(book.File()); got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// Shared strings and hyperlinks have one budget.
func TestKeptMemoryIsLimited(t *testing.T) {
	book := withRows(xlsxtest.Rows("a"))
	book.Sheets[0].Links = map[string]string{"A1": "https://a/" + strings.Repeat("x", 1000)}
	w, err := Open(bytes.NewReader(book.File()), Limits{})
	if err != nil {
		t.Fatal(err)
	}
	w.kept = maxKept - 1000
	for _, err := range []error{w.Sheets[0].Scan(func(Row) {}), w.readStrings("xl/sharedstrings.xml")} {
		if want := "64 MiB of texts"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestStringsAreAllocatedOnce(t *testing.T) {
	book := withRows(xlsxtest.Rows("a"))
	book.Strings = strings.Repeat("<si><t>"+strings.Repeat("x", 4000)+"</t></si>", 250)
	w, err := Open(bytes.NewReader(book.File()), Limits{})
	if err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err = w.readStrings("xl/sharedstrings.xml")
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; err != nil || got > 3*uint64(len(book.Strings)) {
		t.Errorf("%d bytes for %d, %v; want at most %d and no error",
			got, len(book.Strings), err, 3*uint64(len(book.Strings)))
	}
}

// No sheet causes a panic.
func FuzzSheet(f *testing.F) {
	f.Add(xlsxtest.Rows(`a|<c r="C1" s="1"><f si="0">HYPERLINK(A1&amp;"x")</f><v>1</v></c>`), `<mergeCell ref="A1:B2"/>`)
	f.Fuzz(func(t *testing.T, rows, after string) {
		book := withRows(rows)
		book.Sheets[0].After = after
		read(book.File())
	})
}
