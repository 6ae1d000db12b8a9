package rowfile

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx/xlsxtest"
)

// readCodes returns the line, code and reference of each row, and then the error.
func readCodes(file string) string {
	var rows []string
	f, err := Open(iotest.HalfReader(strings.NewReader(file)), Columns{
		Known:    []string{"code", "reference"},
		FitsMain: func(cell string) bool { return len(cell) == 1 },
	})
	for err == nil {
		var row Row
		row, err = f.Next()
		switch {
		case err != nil:
		case row.Fault != nil:
			rows = append(rows, fmt.Sprint(row.Line, " ", row.Fault))
		default:
			rows = append(rows, fmt.Sprint(row.Line, " ", row.Cell("code"), "/", row.Cell("reference")))
		}
	}

	if err != io.EOF {
		rows = append(rows, err.Error())
	}
	return strings.Join(rows, "; ")
}

func workbook(sheets ...xlsxtest.Sheet) string { return string(xlsxtest.Book{Sheets: sheets}.File()) }

func TestEveryFormatGivesRowsOfNamedCells(t *testing.T) {
	sheet := xlsxtest.Sheet{Name: "A", Rows: xlsxtest.Rows("|Code|Reference", "|A|1", "|B")}
	for file, want := range map[string]string{
		"code,reference\nA,1\nB\n":                                  "2 A/1; 3 B/",
		"\ufeffCode;Note;Reference\r\n A ;\"x;\ny\";1\r\n;;\r\nB;;": "2 A/1; 5 B/",
		"code\treference\rA\t\"1\n2\"\rB\t\r":                       "2 A/1\n2; 4 B/",
		"Our code, May\n\n| code | reference |\n|--|--|\n| A | 1 |": "5 A/1",
		"A,1\n\n \"B\"\n": "1 A/1; 3 B/",
		`{"code":"A","reference":1}` + "\n\n" + `{"Code":"B"}`: "1 A/1; 3 B/",
		"[\n{\"code\":\"A\",\n\"reference\":null}]":            "2 A/",
		"sep=;\ncode;reference\nA;1,2\n":                       "3 A/1,2",
		"code,reference;;\nA,1;;\n":                            "2 A/1",
		"\"code,reference\"\n\"A,1\"\n":                        "2 A/1",
		"code,reference\nA,1\nCode,Reference,,\nB,2\n":         "2 A/1; 4 B/2",
		"code,reference\nA,\"1\nB\"\n":                         "2 A/1\nB",
		"note,code,reference\n\"x\ny\",A,1\n":                  "2 A/1",
		"code,note,reference\nA,\"see\nB\",1\n":                "2 A/1",
		"Sample:,Z\nreference,code\n1,A\n":                     "3 A/1",
		"note\tcode\treference\n\"\t\"A\"\t\"1\"\n":            "2 A/1",
		workbook(sheet):                                        "2 A/1; 3 B/",
	} {
		if got := readCodes(file); got != want {
			t.Errorf("%.80q: got %q, want %q", file, got, want)
		}
	}
}

func TestFaultsNameTheirLineAndCause(t *testing.T) {
	sheet := xlsxtest.Sheet{Name: "A", Rows: xlsxtest.Rows("code", "A")}
	for file, want := range map[string]string{
		"code,reference\nA,\"1\nB,2\n":                    "2 " + ErrOpenQuote.Error() + "; 3 B/2",
		"code,reference\nA,1,2\nB,2\n":                    "2 3 cells, but the header has 2",
		"code,reference,total\nA,1,9\nB,2":                "2 A/1; 3 the file is cut off",
		"code,Code\n":                                     `line 1: duplicate column "code"`,
		"code\nM\xfcller\n":                               "line 2 is not valid UTF-8",
		strings.Repeat("A,1\n", SampleLines+1) + "\xfc\n": "1001 A/1; line 1002 is not valid UTF-8",
		`[{"code":"A"},`:                                  "1 A/; line 1: invalid JSON",
		`[{"code":"A"},"B"]`:                              "1 a list or a single value",
		"A,1\ncode,reference\nB,2\n":                      "line 1 could be a row, but the header row is below it, in line 2",
		"Orders,May\n" + strings.Repeat("A,1\n", 40) + "code,reference\n":    "line 2 could be a row, but the header row is below it, in line 42",
		"code,reference\nA,1\nreference,code\n2,B\n":                         "line 3 is a second header row",
		"\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\x00\x09\x00\xf6\xffA,1\nB": "line 2 is cut off",
		"code,reference\nA,1\ncode,date\nB,2\n":                              "line 3 is a second header row",
		"code,reference\nA,1\nVoucher,reference\nB,2\n":                      "line 3 is a second header row",
		"code,reference\nA,1\nline2;code;reference\n":                        "line 3 is a second header row",
		"code,reference,note\nA,1,\"\nB,2,\"\nC,3,\n":                        "2 " + errStrayQuotes.Error() + "; 3 " + ErrOpenQuote.Error() + "; 4 C/3",
		"code,reference,note,,\n\"A\",\"1\",\"\n\"B\",\"2\",\"x\"\n":         "2 " + errStrayQuotes.Error() + "; 3 B/2",
		"note,code,reference\n\",A,1\n\",B,2\n":                              "2 " + errStrayQuotes.Error(),
		"code,reference,note\nA,\"1\nB,TV 55\"\n":                            "2 " + errStrayQuotes.Error() + `; 3 B/TV 55"`,
		"// orders\n[\n {\"code\": \"A\"}\n]\n":                              "line 2: the JSON starts here",
		`{"code":"A"}` + "\n\ufeff{}":                                        "line 2: invalid JSON: a byte-order mark",
		"code,reference\nA,\"\nreference;code\n2;\"\n":                       "line 3 is a second header row",
		"<html><p>code</p>":                                                  "an HTML page",
		"%PDF-1.7":                                                           "a PDF document",
		"\n \n":                                                              "the file is empty",
		workbook(sheet, sheet):                                               "2 sheets with data",
	} {
		if got := readCodes(file); !strings.Contains(got, want) {
			t.Errorf("%.80q: got %.200q, want %q", file, got, want)
		}
	}
}

// A character may lie across two reads.
func TestTheEncodingIsCheckedToTheEnd(t *testing.T) {
	decode := func(file string) error {
		text, err := Decode(strings.NewReader(file))
		if err == nil {
			_, err = text.WriteTo(io.Discard)
		}
		return err
	}

	for shift := range 4 {
		text := strings.Repeat("x", shift+BufferSize-2) + "😀" + strings.Repeat("x", BufferSize)
		if err := decode(text); err != nil {
			t.Errorf("%d: %v", shift, err)
		}
		if err := decode(text + "\n\xe9\n"); err == nil || !strings.Contains(err.Error(), "line 2") {
			t.Errorf(`%d: got %v, want an error with "line 2"`, shift, err)
		}
	}
}

func TestWordsOfAWorkbook(t *testing.T) {
	words, err := Words(strings.NewReader(workbook(xlsxtest.Sheet{Name: "A", Rows: xlsxtest.Rows("darn", "heck|drat")})))
	if got := strings.Join(words, " "); err != nil || got != "darn heck drat" {
		t.Errorf("got %q, %v; want the three words", got, err)
	}
}

func TestAStrayQuoteJoinsNoRowToASecondHeader(t *testing.T) {
	const text = `"code","reference","buyer"
"48201937465A","Bo","
"buyer";"reference";"code"
"Ann";"1001";"7KQ2M9XW4TBE"
`
	f, err := Open(strings.NewReader(text), Columns{
		Known:    []string{"code", "reference"},
		FitsMain: func(cell string) bool { return len(cell) == 12 },
	})
	if err == nil && f.HeaderLine != 1 {
		t.Errorf("the header is in line %d, want 1", f.HeaderLine)
	}
}
