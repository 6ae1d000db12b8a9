package linkfile

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// shortURLFiles returns a table and a JSON list with these short URLs.
func shortURLFiles(cells ...string) []string {
	var lines, objects []string
	for _, cell := range cells {
		lines = append(lines, cell+",https://a.test/\n")
		objects = append(objects, fmt.Sprintf(`{"link":%q,"url":"https://a.test/"}`, cell))
	}
	return []string{"Short link,url\n" + strings.Join(lines, ""), "[" + strings.Join(objects, ",\n") + "]"}
}

// keptCodes returns the key of each row, or ! if it is refused for a slash.
func keptCodes(t *testing.T, file string) string {
	t.Helper()
	_, rows, err := readRows(strings.NewReader(file), Options{KeepCodes: true})
	check.NoError(t, err)

	var keys []string
	for _, row := range rows {
		if row.Fault != nil {
			check.Contains(t, row.Fault.Error(), "has a slash")
		}
		keys = append(keys, cmp.Or(row.Link.Alias, "!"))
	}
	return strings.Join(keys, " ")
}

func TestTheColumnTellsAHostFromTheStartOfACode(t *testing.T) {
	for cells, want := range map[string]string{
		"go/wiki go/pay":                           "wiki pay",
		"links/wiki Links/pay http://links/map":    "wiki pay map",
		"go/wiki https://go.corp.test/pay":         "wiki pay",
		"bit.ly/a s.test/b s:8080/c 10.0.0.1/d":    "a b c d",
		"jobs bit.ly/a http://go/b":                "jobs a b",
		"jobs team/faq faq":                        "jobs ! faq",
		"de/menu de/jobs menu":                     "! ! menu",
		"de/menu /menu":                            "! menu",
		"de/menu fr/menu":                          "! !",
		"de/menu https://s.test/menu":              "menu menu",
		"bit.ly/x go/wiki https://s.test/y go/pay": "x wiki y pay",
		"bit.ly/x de/menu jobs":                    "x ! jobs",
		"??? go/wiki später go/pay":                "??? wiki später pay",
		"?/? go/wiki ?/? go/pay":                   "! wiki ! pay",
		"?/? bit.ly/x":                             "! x",
		"go/tour v1.2/notes rust":                  "! ! rust",
	} {
		t.Run(cells, func(t *testing.T) {
			for _, file := range shortURLFiles(strings.Fields(cells)...) {
				check.Equal(t, keptCodes(t, file), want)
			}
		})
	}
}

func TestSlashesBesideOtherColumns(t *testing.T) {
	for file, want := range map[string]string{
		"short_url,url,custom_link\ns.test/a,https://a.test/,de/b\ns.test/c,https://a.test/,d\n":            "! d c",
		"short_url,url\ngo/a,https://a.test/\nto be decided,https://a.test/\nask Ann/Bob,https://a.test/\n": "a to be decided !",
		"short_url,url,custom_link\ngo/a,https://a.test/,go/b\ngo/c,https://a.test/,go/d\n":                 "b a d c",
		"short_url,url,custom_link\ngo/a,https://a.test/,b\ngo/c,https://a.test/,\n":                        "b a c",
		"short_url,url,slug\ngo/a,https://a.test/,a\nto/b,https://a.test/,b\n":                              "a b",
		"short_url,url,domain\ngo/a,https://a.test/,go\nto/b,https://a.test/,to\n":                          "a b",
		"short_url,url\nnome,soon\ngo/a,https://a.test/\n":                                                  "nome a",
	} {
		check.Equal(t, keptCodes(t, file), want)
	}
}

func TestAGuessedHostIsNamed(t *testing.T) {
	o := Options{KeepCodes: true}
	check.Contains(t, describe(shortURLFiles("de/menu")[0], o), `start with "de/"`)
	check.Contains(t, describe(shortURLFiles("node.js/docs", "jobs")[0], o), `such as "node.js/docs"`)
	check.Contains(t, describe(shortURLFiles("go/wiki", "pay")[0], o), `lack it, such as "pay"`)
}

func TestOneRowProvesNoHostForAnOverwrite(t *testing.T) {
	o := Options{KeepCodes: true, DomainAt: func(string) string { return "" }}
	check.Contains(t, describe(shortURLFiles("de/menu")[0], o), "has a slash")
	check.Contains(t, describe(shortURLFiles("to/wiki", "to/pay")[0], o), `"alias":"wiki"`)
	check.Contains(t, describe(shortURLFiles("go/wiki")[0], o), `"alias":"wiki"`)
	check.Contains(t, describe(shortURLFiles("http://to/pay", "to/wiki")[0], o), `"alias":"wiki"`)
	check.Contains(t, describe(shortURLFiles("bit.ly/pay", "de/menu")[0], o), "has a slash")
}

func TestAKnownDomainNeedsNoProof(t *testing.T) {
	served := map[string]string{"to": "default"}

	for name, o := range map[string]Options{
		"kept":   {KeepDomains: true},
		"named":  {Domain: "to"},
		"served": {DomainAt: func(host string) string { return served[host] }},
	} {
		t.Run(name, func(t *testing.T) {
			o.KeepCodes = true
			_, rows, err := readRows(strings.NewReader(shortURLFiles("to/wiki", "de/menu", "pay")[0]), o)
			check.NoError(t, err)

			check.Equal(t, rows[0].Link.Alias, "wiki")
			if o.KeepDomains {
				check.Equal(t, rows[1].Link.Domain, "de")
			} else {
				check.Error(t, rows[1].Fault)
			}
		})
	}
}

func TestTheLastRowOfALongColumnCounts(t *testing.T) {
	const rows = 3 * rowfile.SampleLines
	for _, file := range shortURLFiles(strings.Fields(strings.Repeat("ad/auth ", rows) + "auth")...) {
		check.Equal(t, strings.Count(keptCodes(t, file), "!"), rows)
	}
}

func TestTheRowsThatWaitForAHostAreBounded(t *testing.T) {
	const rows = maxHeld / recordBytes
	file := shortURLFiles(strings.Fields(strings.Repeat("go/a ", rows) + "de/b go/c")...)[0]

	check.Equal(t, strings.TrimLeft(keptCodes(t, file), "a "), "! c")
}

// Without the other rows, the refused ones look like a list of short URLs.
func TestARejectedCodeWithASlashStaysRefused(t *testing.T) {
	for _, file := range shortURLFiles("de/menu", "menu") {
		f, rows, err := readRows(strings.NewReader(file), Options{KeepCodes: true})
		check.NoError(t, err)
		check.Error(t, rows[0].Fault)

		var rejects strings.Builder
		check.NoError(t, f.Rejects(&rejects).Add(rows[0], rows[0].Fault.Error()))

		check.Equal(t, keptCodes(t, rejects.String()), "!")
		check.Equal(t, keptCodes(t, strings.ReplaceAll(rejects.String(), "de/", "de-")), "de-menu")
		check.Equal(t, keptCodes(t, strings.ReplaceAll(rejects.String(), "de/", "http://de/")), "menu")
	}
}

func TestNotAvailableIsNoShortURL(t *testing.T) {
	check.Contains(t, describe(shortURLFiles("jobs", "N/A")[0], restoring), ErrNoKey.Error())
	check.Equal(t, keptCodes(t, "short_url,url,custom_link\ngo/wiki,https://a.test/,n/a\n"), "wiki")
}

func TestAPlaceholderIsNoShortURL(t *testing.T) {
	for _, cell := range []string{"-", "--", "—", "null", "nan", "NaN", "None", "TBD"} {
		for _, file := range shortURLFiles("go/wiki", cell, "go/pay") {
			got := describe(file, Options{KeepCodes: true})
			check.Equal(t, strings.Count(got, `"alias"`), 2)
			check.Contains(t, got, `the link gets a new key, because "`+cell+`" counts as an empty cell`)
		}
	}
}

func TestAPlaceholderAmongCodes(t *testing.T) {
	for file, want := range map[string]string{
		"slug,url\n-,https://a.test/\n":                                  "the link gets a new key",
		"slug,url\nnan,https://a.test/\n":                                `the key is "nan"`,
		"short_url,long_url,is_custom\nnan,https://a.test/,0\n":          `"alias":"nan"`,
		`{"Short":"todo","Long":"https://a.test/"}`:                      `"alias":"todo"`,
		"source,target\nnone,https://a.test/\n":                          `"alias":"none"`,
		"short_url,url\ntbd,https://a.test/\n":                           `"alias":"tbd"`,
		"custom_link,url\ntba,https://a.test/\n":                         `"alias":"tba"`,
		"short_url,url\nna,https://a.test/\n":                            `the key is "na"`,
		"short_url,url\ntodo,https://a.test/\ngo/wiki,https://a.test/\n": `"alias":"wiki"`,
		`{"url":"https://a.test/","alias":"-"}`:                          `"alias":"-"`,
	} {
		check.Contains(t, describe(file, Options{KeepCodes: true}), want)
	}
}
