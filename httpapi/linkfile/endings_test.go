package linkfile

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx/xlsxtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestACellIsTheTarget(t *testing.T) {
	for _, end := range []string{",", ";", "'", ")", "]", ".", "),"} {
		target := "https://a.test/x" + end
		book := func(rows ...string) string {
			return string(xlsxtest.Book{Sheets: []xlsxtest.Sheet{{Name: "Links", Rows: xlsxtest.Rows(rows...)}}}.File())
		}

		for name, file := range map[string]string{
			"commas":             fmt.Sprintf("code,url\nk,%q\n", target),
			"semicolons":         fmt.Sprintf("url;title\n%q;A\n", target),
			"tabs":               fmt.Sprintf("title\turl\nA\t%s\n", target),
			"Markdown":           fmt.Sprintf("| url | title |\n|--|--|\n| %s | A |\n", target),
			"one column":         fmt.Sprintf("url\n%q\n", target),
			"no header":          fmt.Sprintf("%q\n", target),
			"an unknown name":    fmt.Sprintf("Ziel,title\n%q,A\n", target),
			"rejected rows":      fmt.Sprintf("reason,url\nbusy,%q\n", target),
			"a workbook":         book("url|title", target+"|A"),
			"a workbook of URLs": book(target),
		} {
			t.Run(name+" "+end, func(t *testing.T) {
				f, rows, err := readRows(strings.NewReader(file), Options{})
				check.NoError(t, err)
				check.NoError(t, rows[0].Fault)
				check.Equal(t, rows[0].Link.URL, target)
				check.Contains(t, strings.Join(f.Notes(), "\n"), notePunctuation)
			})
		}
	}
}

func TestATrimmedURLGetsANote(t *testing.T) {
	for _, file := range []string{
		"https://a.test/\nhttps://a.test/x,\n",
		"https://a.test/\n- https://a.test/x'\n",
		"url\nhttps://a.test/x,\n",
		"url,title\n<https://a.test/x>,A\n",
	} {
		got := describe(file, Options{})
		check.Contains(t, got, `2 {"url":"https://a.test/x"`)
		check.Contains(t, got, "in line 2, "+noteTrimmed)
	}

	check.Equal(t, strings.Count(describe(" https://a.test/x_(y) \r\n", Options{}), "note:"), 0)
}

// The rejected rows of a list are a table, which is not trimmed.
func TestARejectedLineKeepsItsTarget(t *testing.T) {
	f, rows, err := readRows(strings.NewReader("https://a.test/x),\n"), Options{})
	check.NoError(t, err)

	var rejects bytes.Buffer
	check.NoError(t, f.Rejects(&rejects).Add(rows[0], "busy"))
	check.Contains(t, describe(rejects.String(), Options{}), `{"url":"https://a.test/x"}`)
}

// Without the URL, the first rows of all such files would have the same idempotency key.
func TestTheBasisHasTheURLOfAnyColumn(t *testing.T) {
	for file, o := range map[string]Options{
		`{"redirect_to":"https://a.test/x"}`:        {},
		`{"page":"https://a.test/x"}`:               {Map: map[string]string{"page": "url"}},
		"full_url,short_url\nhttps://a.test/x,\n":   {},
		"full_url,title\nhttps://a.test/x,A\n":      {},
		"url,utm_source\nhttps://a.test/x,letter\n": {},
	} {
		t.Run(file, func(t *testing.T) {
			_, rows, err := readRows(strings.NewReader(file), o)
			check.NoError(t, err)
			check.NoError(t, rows[0].Fault)
			check.Equal(t, rows[0].basis.URL, "https://a.test/x")
		})
	}
}

func TestAnEndingOfTheHeaderIsPadding(t *testing.T) {
	for name, file := range map[string]string{
		"the URL is last":      "alias,url;;\r\nm,https://a.test/x;;\r\n",
		"the alias is last":    "url,alias;;\nhttps://a.test/x,m;;",
		"a key":                "key,url;\nm,https://a.test/x;\n",
		"another product":      "longUrl,shortCode;;\nhttps://a.test/x,m;;\n",
		"commas":               "alias;url,,\nm;https://a.test/x,,\n",
		"tabs":                 "alias\turl;\nm\thttps://a.test/x;\n",
		"a quoted cell":        "alias,url;;\nm,\"https://a.test/x\";;\n",
		"a quoted row":         "alias,url;;\n\"m,\"\"https://a.test/x\"\"\";;\n",
		"a quoted header":      "\"alias,url\";;\n\"m,https://a.test/x\";;\n",
		"all text is quoted":   "\"Our links\",,\n,,\n\"alias;url\",,\n\"m;https://a.test/x\",,\n",
		"a title, empty lines": "Our links;;\n;;\nalias,url;;\n;;\nm,https://a.test/x;;\n;;\n",
	} {
		t.Run(name, func(t *testing.T) {
			f, rows, err := readRows(strings.NewReader(file), Options{KeepCodes: true})
			check.NoError(t, err)
			check.Equal(t, len(rows), 1)
			check.NoError(t, rows[0].Fault)
			check.Equal(t, rows[0].Link.URL, "https://a.test/x")
			check.Equal(t, rows[0].Link.Alias, "m")
			check.Contains(t, strings.Join(f.Notes(), "\n"), "the header ends with")
		})
	}
}

func TestAQuotedHeaderWithOneKnownNameHasPadding(t *testing.T) {
	got := describe("\"url,note\";;\n\"https://a.test/x,new\";;\n", Options{})
	check.Contains(t, got, `"url":"https://a.test/x"`)
}

func TestSeparatorsThatAreNoPadding(t *testing.T) {
	check.Contains(t, describe("sep=,\n ;;\n", Options{}), errPlainText.Error())

	// A title in quotes is no header, so the commas in the URLs separate nothing.
	got := describe("\"Links, May\";;\n\"https://a.test/x?a=1,2\";;\n", Options{})
	check.Contains(t, got, `"url":"https://a.test/x?a=1,2"`)
}

func TestPaddingIsNoLongerThanThatOfTheHeader(t *testing.T) {
	for cell, want := range map[string]string{
		`https://a.test/x;s=1;`: "https://a.test/x;s=1",
		`https://a.test/x;a;b`:  "https://a.test/x;a;b",
		`https://a.test/x;;;`:   "https://a.test/x;",
		`"https://a.test/x;";;`: "https://a.test/x;",
		`"https://a.test/x,";;`: "https://a.test/x,",
		`https://a.test/x);;`:   "https://a.test/x)",
	} {
		t.Run(cell, func(t *testing.T) {
			f, rows, err := readRows(strings.NewReader("alias,url;;\nm,"+cell+"\n"), Options{})
			check.NoError(t, err)
			check.Equal(t, rows[0].Link.URL, want)

			// An import of the file of rejected rows removes nothing more.
			var rejects strings.Builder
			check.NoError(t, f.Rejects(&rejects).Add(rows[0], "busy"))
			check.Contains(t, describe(rejects.String(), Options{}), fmt.Sprintf(`"url":%q`, want))
		})
	}
}

func TestASeparatorAfterAHostIsPadding(t *testing.T) {
	for cell, want := range map[string]string{
		"https://a.test,":     "https://a.test",
		"https://a.test;;":    "https://a.test",
		"HTTP://a.test:8080,": "HTTP://a.test:8080",
		"https://a.test/,":    "https://a.test/,",
		"https://a.test?q=;":  "https://a.test?q=;",
		"https://a.test#,":    "https://a.test#,",
	} {
		for _, table := range []string{"%q\n", "alias,url\nm,%q\n", "key,url\nm,%q\n", "url,ios_url\nhttps://b.test/,%q\n"} {
			got := describe(fmt.Sprintf(table, cell), Options{})
			check.Contains(t, got, fmt.Sprintf(`"url":%q`, want))
			check.Equal(t, strings.Contains(got, notePaddingHost), cell != want)
		}
	}

	check.Contains(t, describe(`{"url":"https://a.test,"}`, Options{}), "the host has the character ','")
}
