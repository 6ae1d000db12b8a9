package keyfile

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding/unicode"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx/xlsxtest"
)

var (
	pins    = client.Keyspace{Alphabet: "0123456789", Length: 6}
	orders  = client.Keyspace{Alphabet: "0123456789", Length: 6, Prefix: "O-"}
	letters = client.Keyspace{Alphabet: keyspace.Alphabets["uppercase"], Length: 6}
	links   = client.Keyspace{Alphabet: keyspace.Base62, Length: 6, Grows: true}
	tickets = client.Keyspace{Alphabet: keyspace.Alphabets["crockford32"], Length: 8}
	gifts   = client.Keyspace{Alphabet: keyspace.Alphabets["crockford32"], Length: 8, Prefix: "G-", Redeemable: true}
)

// content is what a Reader finds in a file.
type content struct {
	entries      []Entry
	notes, hints string
	rounding     error
	empty        int
}

func (c content) texts() (texts []string) {
	for _, entry := range c.entries {
		texts = append(texts, entry.Text)
	}
	return texts
}

func read(file io.Reader, space client.Keyspace, column string) (content, error) {
	return readWith(file, FormOf(space), Options{Column: column})
}

func readWith(file io.Reader, form Form, o Options) (c content, err error) {
	r, err := Open(file, form, o)
	if err != nil {
		return c, err
	}

	for {
		entry, err := r.Next()
		if err == io.EOF {
			c.notes = strings.Join(r.Notes(), "\n")
			c.hints = strings.Join(r.Hints(), "\n")
			c.rounding = r.CheckRounding()
			c.empty = r.Empty()
			return c, nil
		}
		if err != nil {
			return c, err
		}
		c.entries = append(c.entries, entry)
	}
}

func mustRead(t *testing.T, file string, space client.Keyspace, column string) content {
	t.Helper()
	var r io.Reader = strings.NewReader(file)
	if len(file) < 1000 { // splits \r\n and characters, but is slow
		r = iotest.OneByteReader(r)
	}

	c, err := read(r, space, column)
	if err != nil {
		t.Fatalf("%q: %v", file, err)
	}
	return c
}

func gzipped(text string) string {
	var file bytes.Buffer
	w := gzip.NewWriter(&file)
	io.WriteString(w, text)
	w.Close()
	return file.String()
}

func TestExportsGiveTheSameKeys(t *testing.T) {
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("pin\r\n001234\r\n567890\r\n")
	if err != nil {
		t.Fatal(err)
	}

	for name, file := range map[string]string{
		"plain":               "001234\n567890",
		"mixed line ends":     "pin\n001234\r567890\r\n",
		"UTF-16":              wide,
		"gzip":                gzipped("001234\n567890\n"),
		"blanks":              "\n \t001234\u00a0\n  \n\u200b567890 \n\x1a",
		"quotes":              "\"pin\"\n\"001234\"\n\"\"\n'567890'\n",
		"text cells":          "'001234\n=\"567890\"\n",
		"quoted formulas":     "\"=\"\"001234\"\"\"\n\"=\"\"567890\"\"\"\n",
		"trailing separators": "sep=;\npin;;\n001234;;\n;;\n\"567890\",\n",
		"concatenated":        "\ufeffpin\n001234\n\ufeffpin\n567890\n",
		"title":               "PINs of 2026\nExported on 2026-01-31\n\nPIN\n001234\n567890\n",
		"Markdown":            "```csv\n001234\n567890\n```\n",
		"psql":                "  pin   \n--------\n 001234\n 567890\n(2 rows)\n\n",
		"psql in German":      "  pin   \n────────\n 001234\n 567890\n(2 Zeilen)\n",
		"psql with timing":    "Timing is on.\n pin\n-----\n 001234\n(1 row)\n\nTime: 3.263 ms\n 567890\nZeit: 1203,263 ms (00:01,203)\n",
		"mysql":               "+--------+\n| pin    |\n+--------+\n| 001234 |\n| 567890 |\n+--------+\n2 rows in set (0.00 sec)\n",
		"psql table":          " name | pin\n------+--------\n a, b | 001234\n      | 567890\n(2 rows)\n",
		"mysql table":         "+---+--------+\n| n | pin    |\n+---+--------+\n| a | 001234 |\n| b | 567890 |\n+---+--------+\n",
		"CSV":                 "name,pin,note\n\"Doe, \"\"J\"\"\",001234,\n5\" nail,=\"567890\",x\n",
		"cells of two lines":  "address,pin\r\n\"Ada\n1 Main St, Rome\",001234\r\n\"Ben\r\n\r\n2 Elm St\",567890\r\n",
		"a stray quote":       "pin,name\n001234,\"Ada\n567890,\"Ben\"\n",
		"a workbook":          string(xlsxtest.Book{Sheets: []xlsxtest.Sheet{{Rows: xlsxtest.Rows("name|pin", "a|001234", "b|567890")}}}.File()),
		"semicolons":          "Preis;PIN\n1,50 €;001234\n2,00 €;567890\n",
		"tabs and no header":  "001234\ta, b\n567890\tc\n",
		"table with a title":  "Our customers\n\nname,pin\na,001234\nb,567890\n",
	} {
		t.Run(name, func(t *testing.T) {
			got := mustRead(t, file, pins, "")
			if want := []string{"001234", "567890"}; !slices.Equal(got.texts(), want) || got.hints != "" {
				t.Errorf("got %+v, want %q and no hints", got, want)
			}
		})
	}
}

func TestNoKeyIsSkipped(t *testing.T) {
	hyphens := client.Keyspace{Alphabet: keyspace.Base62 + "_-", Length: 6}
	for _, tt := range []struct {
		space client.Keyspace
		first string
	}{
		{links, "abcdef"},   // perhaps a header
		{links, "BZh91A"},   // the start of a bzip2 file
		{hyphens, "------"}, // a rule
		{orders, "O-12345"}, // mistyped
		{orders, "#123456"},
		{pins, "1234"},
	} {
		got := mustRead(t, `"`+tt.first+"\"\n", tt.space, "")
		plain := mustRead(t, tt.first+"\n", tt.space, "")
		if want := []string{tt.first}; !slices.Equal(got.texts(), want) || !slices.Equal(plain.texts(), want) {
			t.Errorf("got %+v with quotes and %+v without, want %q", got, plain, want)
		}
	}
}

// The cluster reads these spellings as keys, although they look like words.
func TestForgivenSpellingsAreKeys(t *testing.T) {
	for _, tt := range []struct {
		space     client.Keyspace
		file, key string
	}{
		{tickets, "ABCD-EFGH\n", "ABCD-EFGH"},
		{tickets, "ABCDEFGO\n", "ABCDEFGO"},
		{tickets, "ABCD_EFGH\n", "ABCD_EFGH"},
		{tickets, "ticket\nAbcd efgh\n", "Abcd efgh"},
		{gifts, "G ABCD 2345\n", "G ABCD 2345"},
		{gifts, "g-abcd2345\n", "g-abcd2345"},
		{gifts, "code\ngabcd.efgh\n", "gabcd.efgh"},
		{gifts, "name,code\nAnn,G-ABCD-2345\n", "G-ABCD-2345"},
	} {
		got := mustRead(t, tt.file, tt.space, "")
		if !slices.Equal(got.texts(), []string{tt.key}) || got.hints != "" {
			t.Errorf("%q: got %+v, want %q and no hints", tt.file, got, tt.key)
		}
	}
}

func TestColumnWithForgivenSpellings(t *testing.T) {
	_, err := read(strings.NewReader("customer,ticket\n10000001,ABCD-2345\n"), tickets, "")
	if err == nil || !strings.Contains(err.Error(), "could all have keys") {
		t.Errorf("got the error %v, want one that asks for the column", err)
	}

	got := mustRead(t, "Bo Li,ABCD2345\nAnn Baker,ABCD2346\nCy Young,ABCD2347\n", tickets, "").texts()
	if want := []string{"ABCD2345", "ABCD2346", "ABCD2347"}; !slices.Equal(got, want) {
		t.Errorf("next to a name with the letters of a key: got %q, want %q", got, want)
	}
}

func TestNotes(t *testing.T) {
	for _, tt := range []struct {
		space      client.Keyspace
		file, want string
	}{
		{orders, "O-000001\n", ""},
		{orders, "\norder_no\nNULL\nO-000001\n", `line 2 is a header: "order_no"`},
		{letters, "coupon\nQWERTZ\n", `line 1 is a header: "coupon"`},
		{links, "coupon\n9KrSOU\n", ""},
		{orders, "1,O-000001\n2,O-000002\n", `the keys are in column 2 ("O-000001"); the other columns are ignored`},
	} {
		if got := mustRead(t, tt.file, tt.space, "").notes; got != tt.want {
			t.Errorf("%q: got %q, want %q", tt.file, got, tt.want)
		}
	}
}

func TestColumn(t *testing.T) {
	for _, file := range []string{
		"zip,PIN\n560001,001234\n",
		"| zip    | PIN    |\n| 560001 | 001234 |\n",
		"Title,\nzip,PIN\n560001,001234\n",
	} {
		for _, column := range []string{"pin", "2"} {
			if got := mustRead(t, file, pins, column).texts(); !slices.Equal(got, []string{"001234"}) {
				t.Errorf("column %s of %q: got %q, want 001234", column, file, got)
			}
		}
	}
}

func TestFaults(t *testing.T) {
	many := strings.Repeat("O-000001\n", rowfile.SampleLines)
	for _, tt := range []struct {
		file        string
		line        int
		text, fault string
	}{
		{"O-000001\r\n\r\nO\u2011000002\r\n", 3, "O\u2011000002", "it contains U+2011 '\u2011', which no key does"},
		{many + strings.Repeat("x", 70_000), 1001, strings.Repeat("x", 64) + "...", "it is longer than any key"},
		{many + "O-000002,O-000003\n", 1001, "O-000002,O-000003", ""},
		{"n,no\na,O-000001\nb,O-000002\n\"c\n", 4, `"c`, "it has 0 separators, other rows have 1"},
		{"n|no\na|O-000001\nb|O-000002|O-000003\n", 3, "b|O-000002|O-000003", "it has 2 separators, other rows have 1"},
	} {
		entries := mustRead(t, tt.file, orders, "").entries
		want := Entry{Line: tt.line, Text: tt.text, Fault: tt.fault}
		if got := entries[len(entries)-1]; got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestHints(t *testing.T) {
	for _, tt := range []struct {
		space      client.Keyspace
		file, want string
	}{
		{pins, "567890\n1234\n12\n", `2 lines like "1234" (line 2): too few digits`},
		{pins, "1234\n", "add --pad-zeros"},
		{links, "https://s.example/9KrSOU\n", "a key in a URL"},
		{pins, "1.2E+5\n", "formatted number"},
		{pins, "\"567,890\"\n", "formatted number"},
		{pins, "567890.0\n", "formatted number"},
		{orders, "o-000001\n", "wrong case"},
		{letters, "QUCAVL\nqwertz\n", "wrong case"},
		{tickets, "abcd2345\n", "wrong case"},
		{client.Keyspace{Alphabet: "0123456789", Length: 6, Redeemable: true}, "12345.0\n", "formatted number"},
		{orders, "000001\n", "put O- before each"},
		{orders, "O-000002\nO-000001  paid\n", "among other text"},
		{orders, "O-000001\nNULL\n", ""},
	} {
		got := mustRead(t, tt.file, tt.space, "").hints
		if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%q: got the hints %q, want %q", tt.file, got, tt.want)
		}
	}
}

func TestRefusals(t *testing.T) {
	var numbers strings.Builder
	for n := range 5000 {
		fmt.Fprintf(&numbers, "%06d\n", n)
	}
	compressed := gzipped(numbers.String())

	for _, tt := range []struct{ file, column, want string }{
		{"zip,pin\n560001,001234\n", "", `columns 1 ("zip"), 2 ("pin") could all have keys`},
		{"zip,pin\n560001,1234\n", "", "could all have keys"},
		{"001234,567890,111111\n", "", "one key per line"},
		{"a,b\nx,y\n", "", "none of the columns"},
		{"zip,pin\n560001,001234\n", "code", "want the name or the number"},
		{"zip,pin\n560001,001234\n", "3", "want the name or the number"},
		{"pin\n001234\n", "2", "only one column"},
		{"PK\x03\x04xl/workbook.xml", "", "(.xlsx), but is damaged"},
		{"pin,name\n482913.0,Ada\n190274.0,Ben\n", "", `column 1 ("pin") has values like "482913.0": a formatted number`},
		{strings.Repeat("001234\n", 2*rowfile.SampleLines) + "00123\xa0\n", "", "line 2001 is not valid UTF-8"},
		{"BZh91AY&SY", "", "bzip2: unpack it"},
		{"Auftr\xe4ge\n001234\n", "", "save the file as UTF-8"},
		{compressed[:len(compressed)-100], "", "cut off"},
		{strings.Repeat("001234 ", 1<<18), "", "line 1 has more than"},
	} {
		_, err := read(strings.NewReader(tt.file), pins, tt.column)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%.40q: got the error %v, want %q", tt.file, err, tt.want)
		}
	}
}

// The start of a longer key can be another valid key.
func TestLineThatWasCutOffIsNoKey(t *testing.T) {
	failure := errors.New("broken")
	file := strings.NewReader(strings.Repeat("9KrSOU\n", 2*rowfile.SampleLines) + "ZDDlP5")
	got, err := read(io.MultiReader(file, iotest.ErrReader(failure)), links, "")
	if !errors.Is(err, failure) || slices.Contains(got.texts(), "ZDDlP5") {
		t.Errorf("got %d keys and the error %v, want %v before the last key", len(got.entries), err, failure)
	}
}
