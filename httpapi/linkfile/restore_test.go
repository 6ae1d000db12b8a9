package linkfile

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var restoring = Options{Restore: true, KeepCodes: true, KeepHistory: true, DomainAt: func(string) string { return "" }}

// restoredRow returns the first row of a file, which a restore must accept.
func restoredRow(t *testing.T, file string) Row {
	t.Helper()
	_, rows, err := readRows(strings.NewReader(file), restoring)
	check.NoError(t, err)
	check.NoError(t, rows[0].Fault)
	return rows[0]
}

func TestAColumnOfTargetsChangesOnlyItsOwnRule(t *testing.T) {
	rules := map[string]client.Rule{
		"ios":        {Device: "ios"},
		"android":    {Device: "android"},
		"android-de": {Device: "android", Languages: []string{"de"}},
		"mobile":     {Device: "mobile"},
		"de":         {Languages: []string{"de"}},
		"CH":         {Countries: []string{"CH"}},
		"AT":         {Countries: []string{"AT"}},
	}

	for _, tt := range []struct{ current, members, want string }{
		{"ios de", `"android_url":"http://new"`, "ios de new"},
		{"ios android de", `"android_url":"http://new"`, "ios new de"},
		{"ios android-de android", `"android_url":""`, "ios android-de"},
		{"android-de mobile de", `"android_url":"http://new"`, "android-de new mobile de"},
		{"ios CH", `"mobile_url":"http://new"`, "ios new CH"},
		{"CH ios", `"mobile_url":"http://new"`, "CH ios new"},
		{"CH ios AT", `"geo":{"FR":"http://new"}`, "new ios"},
		{"ios android", `"ios":"soon","android":"http://new"`, "ios new"},
		{"ios de", `"rules":[]`, ""},
		{"de", `"rules":[{"device":"ios","url":"http://old"}],"ios_url":"http://new"`, "new"},
		{"de", `"rules":[{"device":"ios","url":"http://old"}],"ios_url":""`, "old"},
	} {
		var current []client.Rule
		for name := range strings.FieldsSeq(tt.current) {
			rule := rules[name]
			rule.URL = name
			current = append(current, rule)
		}

		var names []string
		for _, rule := range restoredRow(t, `{"alias":"app","url":"https://a.test/",`+tt.members+"}").RulesOver(current) {
			names = append(names, strings.TrimPrefix(rule.URL, "http://"))
		}
		if got := strings.Join(names, " "); got != tt.want {
			t.Errorf("%s over %q: got %q, want %q", tt.members, tt.current, got, tt.want)
		}
	}
}

func TestARestoreAsksForTheMissingTargets(t *testing.T) {
	check.Contains(t, describe("key,android_url\napp,https://a.test/\n", restoring), "add a column url")
	check.Contains(t, describe("key,desktop_url,ios_url\napp,https://a.test/,https://b.test/\n", restoring), "--map desktop_url=url")
	check.Contains(t, describe(`{"key":"app","title":"App"}`, restoring), "add a member url")
}

// Earlier releases have stored such links.
func TestAnExportedTargetMayHaveTwoSchemes(t *testing.T) {
	const target = "https://https://a.test/"
	for _, file := range []string{
		`{"key":"sale","url":"` + target + `","alias":true,"domain":"go.test"}`,
		"key,url,short_url,alias\n'sale," + target + ",https://s.test/sale,true\n",
		"key,url,domain\nsale," + target + ",\n",
	} {
		check.Equal(t, restoredRow(t, file).Link.URL, target)
	}
}
