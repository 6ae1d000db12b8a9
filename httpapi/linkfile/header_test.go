package linkfile

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/internal/textfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// linksOf returns the links that a cluster would create from a file, with all their fields.
func linksOf(file string, o Options) (string, error) {
	o.Now = today
	_, rows, err := readRows(strings.NewReader(file), o)

	var links strings.Builder
	for _, row := range rows {
		target, invalid := url.Parse(row.Link.URL)
		if row.Fault == nil && invalid == nil && target.Host != "" {
			links.Write(jsonLine(row.Link))
		}
	}
	return links.String(), err
}

func TestHeaderIsFoundBeforeTheURLs(t *testing.T) {
	const (
		locked = `{"url":"https://a.test/","password":"sesame"}` + "\n"
		titled = `{"url":"https://a.test/","title":"A"}` + "\n"
		bare   = `{"url":"https://a.test/"}` + "\n"
	)
	for name, c := range map[string]struct{ file, want string }{
		"no URL yet":         {"Page,Password\nTBD,x\nhttps://a.test/,sesame\n", locked},
		"no known name":      {"Was,Ziel,Stand\nx,TBD,active\ny,https://a.test/,done\n", bare},
		"empty cells":        {"Name,Partner link\nB,\nC,\nA,https://a.test/\n", titled},
		"a section":          {"Name,Web page,Who\nFirst quarter,,\nA,https://a.test/,Bo\n", titled},
		"a line break":       {"Was,Ziel\n\"x\ntitle,url\",https://a.test/\n", bare},
		"row numbers":        {",Name,Page\n0,B,TBD\n1,A,https://a.test/\n", titled},
		"a stray remark":     {"Name,Page,\nB,TBD,ask Bo\nA,https://a.test/,\n", titled},
		"a later remark":     {"Was,Ziel,\nx,https://a.test/,\n\ny,soon,ask Bo\nz,https://a.test/,\n", bare + bare},
		"hints above":        {"required,optional\nPage,Password\nhttps://a.test/,sesame\n", locked},
		"groups above":       {"Basics,,Access\nWas,Page,Password\nx,https://a.test/,sesame\n", locked},
		"a title, commas":    {"Spring, summer, autumn\nPage;Password\nTBD;x\nhttps://a.test/;sesame\n", locked},
		"a title and a date": {"Links,,Today\nWas,Page,Who\nx,https://a.test/,\n", bare},
		"a title block":      {"Owner,Bo\n\nWas,Page,Who\nx,https://a.test/,Bo\n", bare},
		"a URL in a name":    {"Name,Page,Slug,see https://b.test/\nB,TBD,,\nA,https://a.test/,,\n", titled},
		"a greeting":         {"Name, please check\nhttps://a.test/\nhttps://a.test/1,2.html\n", bare + `{"url":"https://a.test/1,2.html"}` + "\n"},
		"a query":            {"Page,Was\nhttps://a.test/,\nhttps://a.test/?q,x\n", bare + `{"url":"https://a.test/?q"}` + "\n"},
		"a scheme":           {"Name,Page (with https://)\nB,https://\nA,https://a.test/\n", titled},
		"quoted rows":        {"\"Name,Page\"\n\"B,TBD\"\n\"A,https://a.test/\"\n", titled},
		"many empty rows":    {strings.Repeat(",\n", 40) + "Name,Page\n" + strings.Repeat(",\n", 40) + "A,https://a.test/\n", titled},
		"few URLs":           {"Was,Ziel\nx,https://a.test/\n" + strings.Repeat("y,TBD\n", 40), bare},
		"a URL in a hint":    {"Name,Page\nsee the list at https://b.test/ first,\nA,https://a.test/\n", titled},
		"names with colons":  {"Title,Was:,Page:\nB,x,TBD\nA,y,https://a.test/\n", titled},
		"only colons":        {"Was:,Page:\nx,https://a.test/\n", bare},
		"a named title":      {"Title,Spring,\nWas,URL,Who\nx,https://a.test/,Bo\n", bare},
		"a title as wide":    {"Owner,Bo\n\nURL,Was\nhttps://a.test/,x\n", bare},
		"a title, expiry":    {"Links that expire\nURL\nhttps://a.test/\n", bare},
		"a title, one cell":  {"Links\nPage;Was\nhttps://a.test/;\n", bare},
		"a repeated title":   {"Name,Page\nA,https://a.test/\nName,Page\nA,https://a.test/\n", titled + titled},
	} {
		got, err := linksOf(c.file, Options{})
		if err != nil || got != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

// The rows or the whole file may be refused, but no link may lose or gain a property.
func TestUnclearHeaderGivesNoWrongLink(t *testing.T) {
	for _, file := range []string{
		"Was:,Page:,Password:\nx,TBD,y\nz,https://a.test/,sesame\n",
		"Was,Page,Password for the page\nTitle,TBD,none\nx,https://a.test/,sesame\n",
		"Free text,Paste it,Optional\nWas,Page,Link expires after this day\nx,https://a.test/,2031-01-01\n",
		"Page,Valid until,\nlink,date,ask Bo\nhttps://a.test/,2031-01-01,done\n",
		"Owner,Bo\n\nWas,URL\nx,https://a.test/\n",
	} {
		got, _ := linksOf(file, Options{KeepHistory: true})
		if got != "" {
			t.Errorf("%q: got %s, want a refusal", file, got)
		}
	}
}

func TestHeaderInDoubtIsRefused(t *testing.T) {
	for _, file := range []string{
		"Campaign,Page,Valid until\nname,link,date\nA,https://a.test/,2031-01-01\n",
		"Page,Valid until\nlink,last day\nhttps://a.test/,2031-01-01\n",
		"Page,Valid until,\nTBD,2031-01-01,ask Bo\nhttps://a.test/,2031-01-01,done\n",
	} {
		const want = "line 1 or line 2 could be the header row"
		_, err := linksOf(file, Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", file, err, want)
		}
	}

	got, err := linksOf("Page,Valid until,\nTBD,2031-01-01,ask Bo\nhttps://a.test/,2031-01-01,done\n", Options{Map: map[string]string{"Page": "url"}})
	check.NoError(t, err)
	check.Contains(t, got, "expires_at")
}

func TestAStatusThatRepeatsTheNameOfItsColumnCostsOnlyItsRow(t *testing.T) {
	_, rows, err := readRows(strings.NewReader("Name,URL,Done\nMenu,https://a.test/,done\nFlyer,tbd,done\n"), Options{})
	check.NoError(t, err)
	check.Equal(t, len(rows), 2)
}

func TestALabelMakesNoTitleOfARowBelowAPaddedHeader(t *testing.T) {
	_, err := linksOf("title;url,,\nNote:;https://a.test/,,\nurl;title\nhttps://b.test/;Shoes\n", Options{})
	check.Contains(t, fmt.Sprint(err), "line 2 could be a row")
}

func TestADittoMarkMakesNoListOfATableWithoutAHeader(t *testing.T) {
	_, err := Open(strings.NewReader("https://a.test/?id=0,sesame,\",2020-03-04\nhttps://a.test/?id=1,,,2020-03-05\n"), Options{})
	check.ErrorIs(t, err, errNoHeader)
}

func TestASecondHeaderWithOtherColumnsStopsTheFile(t *testing.T) {
	const table = "alias,url,title\nmenu,https://a.test/,Lunch\n"
	for _, file := range []string{
		table + "alias,url,password",
		table + "Kurz,Ziel,password",
		table + "Kurz,url,Kennwort",
		table + "Kurz,url,Intern",
		table + "alias;url;title",
		table + "alias,url,title,password",
		table + "alias,url,title;",
		"Ziel,Titel\nhttps://a.test/,Lunch\nZiel,Kennwort",
		"reason,url,title\nbusy,https://a.test/,Lunch\nreason,url,password",
		strings.Repeat("https://a.test/\n", 2000) + "url,password",
	} {
		_, err := linksOf(file+"\n", Options{})
		check.Contains(t, fmt.Sprint(err), fmt.Sprintf("line %d is a ", strings.Count(file, "\n")+1))
	}

	for _, line := range []string{"Links,,", "code,,Spring", "link,a.test/x,Name", "menu2,TBD,Links"} {
		_, rows, err := readRows(strings.NewReader(table+line+"\n"), Options{})
		check.NoError(t, err)
		check.Equal(t, len(rows), 2)
	}
}

func TestEveryColumnWithURLsIsOffered(t *testing.T) {
	for _, file := range []string{
		"A,B,C,Password\nhttps://a.test/,https://b.test/,,sesame\n,,https://c.test/,\n",
		"Target,A,B,C,Password\nstudents,https://a.test/,https://b.test/,https://c.test/,sesame\n",
		`[{"A":"https://a.test/","B":"https://b.test/","C":"https://c.test/","Password":"sesame"}]`,
	} {
		const want = "--map A=url or --map B=url or --map C=url"
		_, err := linksOf(file, Options{})
		undecided, ok := errors.AsType[*ColumnError](err)
		if !ok || !strings.HasSuffix(err.Error(), want) {
			t.Fatalf("%q: got %v, want %s", file, err, want)
		}

		columns := fmt.Sprint(undecided.Columns)
		if !strings.Contains(columns, "https://c.test/") || strings.Contains(columns, "sesame") {
			t.Errorf("%q: got the columns %s, want examples of all but the password", file, columns)
		}
	}
}

func TestCodesThatAreNotFound(t *testing.T) {
	for file, want := range map[string]bool{
		"Source,Destination\n/a,https://a.test/\n":       true,
		"from,to,code\n/a,https://a.test/,301\n":         true,
		"name,url\na,https://a.test/\n":                  true,
		`[{"from":"/a","url":"https://a.test/"}]`:        true,
		"url,slug\nhttps://a.test/,\nhttps://b.test/,b":  false,
		"name,url,slug\na,https://a.test/,\n":            false,
		"from,to,code\n/a,https://a.test/,a\n":           false,
		`{"url":"https://a.test/","title":"A"}`:          false,
		"url\nhttps://a.test/\n":                         false,
		"https://a.test/\n":                              false,
		"reason,url,slug\nline 2: no,https://a.test/,\n": false,
	} {
		f, _, err := readRows(strings.NewReader(file), Options{KeepCodes: true})
		if err != nil {
			t.Fatalf("%q: %v", file, err)
		}
		if err := f.CheckCodes(); (err != nil) != want {
			t.Errorf("%q: CheckCodes = %v, want an error: %t", file, err, want)
		}
	}
}

// sheetColumn is a column of a table that people maintain.
type sheetColumn struct {
	names, values, hints []string
}

var (
	urlColumn = sheetColumn{
		names:  []string{"Landing page", "Ziel", "to", "Partner link", "Address (with https://)"},
		values: []string{"https://a.test/", "https://b.test/x?y=1", "https://c.test/1,2.html"},
		hints:  []string{"TBD", "", "URL", "link", "required", "https://", "e.g. https://example.com/page"},
	}
	otherColumns = []sheetColumn{
		{[]string{"Name", "Title"}, []string{"Spring", "Link", "Two\nlines", "A, B", ""}, []string{"name", "Password reset"}},
		{[]string{"Campaign", "Was"}, []string{"Autumn", "active", "x;y", ""}, []string{"First quarter", "free text"}},
		{[]string{"Slug", "Alias"}, []string{"one", "two", "code", ""}, []string{"optional", "a-z only"}},
		{[]string{"Valid until", "Expiry"}, []string{"2031-03-01", ""}, []string{"YYYY-MM-DD", "date", "expires"}},
		{[]string{"Password"}, []string{"sesame", ""}, []string{"password", "leave empty for no password"}},
		{[]string{"Max visits", "Visit limit"}, []string{"5", ""}, []string{"number", "limit"}},
		{[]string{"utm_source"}, []string{"poster", ""}, []string{"source", "where it is shown"}},
		{[]string{"Status"}, []string{"active", "paused", "done", ""}, []string{"active", "active or paused"}},
		{[]string{"Notes", "Who"}, []string{"ask Bo", ""}, []string{"anything", "optional"}},
	}
)

// Blank rows, rows of hints and another name for the column of URLs never change the links.
func TestUntidyTableGivesTheSameLinks(t *testing.T) {
	tables, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		pick := func(list []string) string { return rapid.SampledFrom(list).Draw(t, "cell") }
		columns := rapid.Permutation(otherColumns).Draw(t, "columns")
		columns = columns[:rapid.IntRange(1, len(columns)).Draw(t, "width")]
		if slices.ContainsFunc(columns, func(c sheetColumn) bool { return c.names[0] == "Max visits" }) { // a kept code with a limit needs them
			columns = append(columns, sheetColumn{[]string{"Visits"}, []string{"0", ""}, []string{"number", ""}})
		}
		urls := rapid.IntRange(0, len(columns)).Draw(t, "column of the URLs")
		columns = slices.Insert(columns, urls, urlColumn)

		comma := rapid.SampledFrom([]byte(",;\t")).Draw(t, "separator")
		row := func(cell func(sheetColumn) string) (cells []string) {
			for _, column := range columns {
				cells = append(cells, cell(column))
			}
			return cells
		}
		line := func(cell func(sheetColumn) string) string { return string(textfile.CSVLine(comma, row(cell)...)) }
		blank := line(func(sheetColumn) string { return "" })

		header := row(func(c sheetColumn) string { return pick(c.names) })
		untidy := pick([]string{"", "\n", blank, "Links\n", "Our links" + blank + blank})
		untidy += string(textfile.CSVLine(comma, header...))
		header[urls] = "URL"
		clean := string(textfile.CSVLine(comma, header...))

		// A row of hints that has the name of a column cannot be told from a second header.
		hasNames := rapid.Bool().Draw(t, "hints with names")
		hint := func(c sheetColumn) string {
			return pick(slices.DeleteFunc(slices.Clone(c.hints), func(hint string) bool { return !hasNames && usualField(normal(hint)) != "" }))
		}

		for range rapid.IntRange(1, 7).Draw(t, "links") {
			for range rapid.IntRange(0, 2).Draw(t, "other rows") {
				hints := line(hint)
				untidy += pick([]string{hints, hints, blank, "\n"})
			}
			link := line(func(c sheetColumn) string { return pick(c.values) })
			clean += link
			untidy += link
		}

		o := Options{KeepCodes: true}
		want, err := linksOf(clean, o)
		if err != nil || want == "" {
			t.Fatalf("the clean table has no links: %v\n%s", err, clean)
		}

		got, err := linksOf(untidy, o)
		if err != nil && hasNames && strings.Contains(err.Error(), "second header row") {
			return
		}

		tables++
		if err != nil {
			refused++
		} else if got != want {
			t.Fatalf("%s\ngot\n%swant\n%s", untidy, got, want)
		}
	})

	// One table in 19 is refused, so chance alone can exceed a tenth of a hundred.
	if limit := tables/10 + 10; refused > limit {
		t.Errorf("%d of %d tables are refused, want at most %d", refused, tables, limit)
	}
}

func TestARowOfHintsShowsThatAFileIsATable(t *testing.T) {
	got, err := linksOf("Landing page,Notes\nTBD,anything\nhttps://,anything\nhttps://a.test/,\n", Options{})
	if want := `{"url":"https://a.test/"}` + "\n"; err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestASentenceWithCommasDoesNotMakeAListATable(t *testing.T) {
	const url = "https://a.test/maps/@52.52,13.40"
	for _, sentence := range []string{`"Berlin", day one`, "www.b.test, our site"} {
		got, err := linksOf("Hi Bob, here they are\n"+sentence+"\n"+url+"\n", Options{})
		if want := `{"url":"` + url + "\"}\n"; err != nil || got != want {
			t.Errorf("below %q: got %q, %v, want %q", sentence, got, err, want)
		}
	}
}
