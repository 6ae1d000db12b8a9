package linkfile

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestRulesAndPasswordsAsPeopleWriteThem(t *testing.T) {
	const (
		target = `{"url":"https://a.example/",`
		rules  = `"rules":[{"url":"https://b.example/","from":"2027-01-31T00:00:00Z"}]}`
	)
	for text, want := range map[string]string{
		"url | password\nhttps://a.example/ | open sesame   \n":                                                 target + `"password":"open sesame"}`,
		target + `"password":" a ","note":""}`:                                                                  target + `"password":" a "}`,
		target + `"rules":[{"url":"https://b.example/","from":"2027-01-31","before":""}]}`:                      target + rules,
		"url,rules\n" + `https://a.example/,"[{""url"":""https://b.example/"",""from"":""2027-01-31 00:00""}]"`: target + rules,
		target + `"key":"abc","alias":true,"domain":"go.example",` + rules:                                      target + `"domain":"go.example","alias":"abc",` + rules,
		target + `"rules":[{"url":"https://b.example/","from":"1/2/2027"}]}`:                                    "want a time like",
	} {
		file, err := Open(strings.NewReader(text), Options{})
		if err != nil {
			t.Fatal(err)
		}
		row, err := file.Next()
		got := string(jsonLine(row.Link))
		if row.Fault != nil {
			got = row.Fault.Error()
		}
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("%s:\ngot  %s, %v\nwant %s", text, got, err, want)
		}
	}
}

func TestAnImportKeepsTheRulesBesideAColumnOfCountries(t *testing.T) {
	const line = `{"url":"https://a.example/","rules":[{"countries":["DE"],"url":"https://de.example/"}],"geo":{"FR":"https://fr.example/"}}`
	_, rows, err := readRows(strings.NewReader(line), Options{})
	check.NoError(t, err)
	check.Equal(t, len(rows[0].Link.Rules), 2)
}
