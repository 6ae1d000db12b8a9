package linkfile

import (
	"strings"
	"testing"
)

// Other files have columns that are named like those of kgs, but mean something else.
func TestForeignColumns(t *testing.T) {
	const (
		target = `{"url":"https://a.example/"`
		plain  = target + "}"
		rules  = `"rules":[{"url":"https://b.example/","device":"ios"}]`
	)
	for _, c := range []struct{ text, want, note string }{
		{"url,rules\nhttps://a.example/,no ads\n", plain, `"rules" is ignored, because`},
		{"url,Rules\nhttps://a.example/,[draft] no ads\n", plain, `"Rules" is ignored, because`},
		{"key,url,short_url,alias,rules\nabc,https://a.example/,,true,1\n", target + `,"alias":"abc"}`, "in line 2"},
		{"url,rules,rules,domain,domain,password_hash,password_hash\nhttps://a.example/,,,,,,\n", plain, ""},
		{"url,password_hash\nhttps://a.example/,none\n", plain, ""},
		{"url,has password,password\nhttps://a.example/,no,-\n", plain, `"password" is ignored, because`},
		{"key,url,domain,short_url,rules,password_hash\nabc,https://a.example/,a.example,,,\n", plain, "--keep-codes"},
		{target + `,"domain":"a.example"}`, plain, "--keep-domains"},
		{target + `,"rules":"no ads"}`, plain, `"rules" is ignored, because`},
		{target + `,"password":"false"}`, plain, ""},
		{target + `,"password":0,"has_password":"no","password_hash":false}`, plain, ""},
		{target + `,"version":2,"total_visits":1,"tags":"a,b"}`, target + `,"tags":["a","b"]}`, ""},
		{`{"version":1,"rules":["x",{"source":"/a","target":"https://a.example/"}]}`, plain, ""},

		// Here they mean the same.
		{`{"note":"",` + rules + `,"url":"https://a.example/"}`, target + "," + rules + "}", ""},
		{"url,has password,password\nhttps://a.example/,yes,sesame\n", target + `,"password":"sesame"}`, ""},
		{"key,url,has_password,password_hash,password\nabc,https://a.example/,,,sesame\n", target + `,"alias":"abc","password":"sesame"}`, ""},
		{target + `,"key":"abc","domain":"go.example",` + rules + "}", target + "," + rules + "}", ""},                  // like Dub
		{target + `,"key":"abc","short_url":"","note":"",` + rules + "}", target + `,"alias":"abc",` + rules + "}", ""}, // like tiny.cc
		{target + `,"alias":false,"domain":"go.example"}`, target + `,"domain":"go.example"}`, ""},

		// An export with another column has the signs of tiny.cc or YOURLS.
		{"key,url,short_url,alias,title,note\nabc,https://a.example/,,false,One,x\n", target + `,"alias":"abc","title":"One"}`, "ignored columns: note"},
		{"key,url,short_url,alias,clicks\nabc,https://a.example/,,true,3\n", target + `,"alias":"abc"}`, noteNoHistory},
		{"url,short_url,alias,title,forward_query,note\nhttps://a.example/,,false,One,,x\n", target + `,"title":"One"}`, "ignored columns: note"},
		{target + `,"key":"abc","short_url":"","alias":false,"title":"One","note":"x"}`, target + `,"alias":"abc","title":"One"}`, "ignored columns: note"},
	} {
		file, err := Open(strings.NewReader(c.text), Options{})
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
			continue
		}
		row, err := file.Next()
		got, notes := strings.TrimSpace(string(jsonLine(row.Link))), strings.Join(file.Notes(), "\n")
		if err != nil || row.Fault != nil || got != c.want || !strings.Contains(notes, c.note) {
			t.Errorf("%s:\ngot  %s, %q, %v, %v\nwant %s, %q", c.text, got, notes, row.Fault, err, c.want, c.note)
		}
	}
}
