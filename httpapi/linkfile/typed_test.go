package linkfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAnAliasMayBeAWordForYesOrNo(t *testing.T) {
	for _, alias := range []string{"ja", "no", "nein", "on", "1", "t"} {
		for _, table := range []string{
			"Alias,URL,Short link\n%s,https://a.test/,\n",
			"alias,url,short_url\n%s,https://a.test/,https://old.test/x7\n",
			"alias,url,redirect\n%s,https://a.test/,301\n",
			"key,alias,url\n,%s,https://a.test/\n",
		} {
			check.Contains(t, describe(fmt.Sprintf(table, alias), Options{}), `"alias":"`+alias+`"`)
		}
	}

	check.Contains(t, describe("Alias,URL,Short link\nsand,https://a.test/,\n", Options{}), `"alias":"sand"`)
}

func TestNamesThatPeopleTypeAreNoSignOfAProduct(t *testing.T) {
	const row = "\nk,https://a.test/,news;mail\n"
	want := check.Must(linksOf("alias,url,tags"+row, Options{}))
	for _, header := range []string{"Short code,Long URL,Tags", "Short code,Original URL,Tags", "short_code,long_url,tags", "Keyword,URL,Tags", "alias,Long URL,Tags,Link"} {
		check.Equal(t, check.Must(linksOf(header+row, Options{KeepCodes: true})), want)
	}

	check.Contains(t, describe("Long URL,Tags,Domain,Short code,Title\nhttps://a.test/,,,k,\n", Options{}), `"forward_query":true`)
}

func TestOnlyItsOwnSpellingShowsYOURLS(t *testing.T) {
	for header, want := range map[string]string{
		"keyword,url":           "yourls",
		"Keyword,URL,Timestamp": "yourls",
		"shorturl,url,clicks":   "yourls",
		"Keyword,URL":           "csv",
		"Short URL,URL,Clicks":  "csv",
	} {
		f := check.Must(Open(strings.NewReader(header+"\nk,https://a.test/\n"), Options{}))
		check.Equal(t, f.Format(), want)
	}

	got := check.Must(linksOf("Keyword,URL,Source\n,https://a.test/,google\n", Options{KeepCodes: true}))
	check.Equal(t, got, `{"url":"https://a.test/"}`+"\n")
}

func TestTheMappingOfAColumnReasonIsNotDropped(t *testing.T) {
	o := Options{Map: map[string]string{"Reason": "title"}}
	check.Contains(t, describe("Reason,URL\nFair,https://a.test/\n", o), "rename or move it")
	check.Contains(t, describe("reason,URL,Reason\nbusy,https://a.test/,Fair\n", o), `"title":"Fair"`)
}

func TestATypedVisitLimitNeedsNoVisits(t *testing.T) {
	for _, header := range []string{"alias,url,domain", "key,url,domain", "keyword,url,title", "Path,Original URL,Title", "Short code,Long URL,Title"} {
		check.Contains(t, describe(header+",max_visits\nk,https://a.test/,,5\n", Options{}), `"max_visits":5`)
	}
}

func TestOnlyAnExportKeepsTheCommaInATag(t *testing.T) {
	for file, want := range map[string]string{
		"key,url,tags\nk,https://a.test/,\"news, mail\"\n":            `["news","mail"]`,
		"key,url,tags,alias\nk,https://a.test/,\"news, mail\",true\n": `["news, mail"]`,
		"key,url,tags,short_url\nk,https://a.test/,\"news, mail\",\n": `["news, mail"]`,
	} {
		check.Contains(t, describe(file, Options{}), `"tags":`+want)
	}
}

func TestAColumnShowsTheOrderOfItsDates(t *testing.T) {
	far := strings.Repeat("|", 2*rowfile.SampleLines)
	for cells, want := range map[string]string{
		"11/2/2035|3/14/2035":             "2035-11-02T00:00:00Z",
		"02/11/2035|14/03/2035":           "2035-11-02T00:00:00Z",
		"02-11-2035 9:30|14-03-2035":      "2035-11-02T09:30:00Z",
		"11/2/2035 1:05:00 PM|3/14/2035":  "2035-11-02T13:05:00Z",
		"02/11/2035" + far + "14/03/2035": "2035-11-02T00:00:00Z",
		"3/03/2035":                       "2035-03-03T00:00:00Z",
		"11/2/2035|3/4/2035":              errNoOrder.Error(),
		"3/14/2035|14/3/2035":             errTwoOrders.Error(),
		"2/30/2035":                       errTime.Error(),
	} {
		file := "url,expires_at\n"
		for cell := range strings.SplitSeq(cells, "|") {
			file += "https://a.test/," + cell + "\n"
		}

		first, _, _ := strings.Cut(describe(file, Options{}), "\n")
		check.Contains(t, first, want)
	}
}

func TestAMemberShowsTheOrderOfItsDates(t *testing.T) {
	const file = `[{"url":"https://a.test/","expires_at":"02/11/2035"},{"url":"https://b.test/","title":"B","expires_at":"14/03/2035"}]`
	check.Contains(t, describe(file, Options{}), "2035-11-02T00:00:00Z")
}

func TestAMacintoshTableMayHaveALineBreakInACell(t *testing.T) {
	got := readAll(t, "url,title\rhttps://a.test/,\"Spring\nsale\"\rhttps://b.test/,B\r", Options{})
	check.Equal(t, got, "https://a.test/ |Spring sale||0\nhttps://b.test/ |B||0\n")
}

func TestPunctuationInAHostIsRefused(t *testing.T) {
	for _, target := range []string{"https://a.test)", "https://a.test!", "https://a.test'/x", "https://a.test”"} {
		for _, file := range []string{
			"url,title\n%s,A\n",
			"key,url\nk,%s\n",
			"keyword,url\nk,%s\n",
			"url,ios_url\nhttps://b.test/,%s\n",
			`{"url":"%s"}`,
		} {
			check.Contains(t, describe(fmt.Sprintf(file, target), Options{}), "the host has the character")
		}
	}
}

func TestAdviceIsData(t *testing.T) {
	_, _, err := readRows(strings.NewReader("Old,New one\nhttps://a.test/,https://b.test/\n"), Options{})
	check.DeepEqual(t, MessageOf(err), Message{
		Cause:  `line 1: both "Old" and "New one" contain URLs`,
		Advice: []Advice{mapAdvice("Old", "url").when("to name the one with the targets"), mapAdvice("New one", "url")},
	})

	_, rows, _ := readRows(strings.NewReader("url,password\nhttps://a.test/,****\n"), Options{})
	got := MessageOf(rows[0].Fault)
	check.Equal(t, strings.Contains(got.Cause, "--"), false)
	check.DeepEqual(t, got.Advice, []Advice{ignoreAdvice("password"), mapAdvice("password", "password").when("if it is that")})
}
