package linkfile

import (
	"strconv"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAnAliasBelongsToItsFirstRow(t *testing.T) {
	type link = client.NewLink
	for name, tt := range map[string]struct {
		first, second link
		isRefused     bool
	}{
		"the same":       {link{Tags: []string{"a"}}, link{Tags: []string{"a", "a"}, Redirect: 302}, false},
		"another domain": {link{URL: "a"}, link{URL: "b", Domain: "go.test"}, false},
		"default domain": {link{URL: "a"}, link{URL: "b", Domain: "DEFAULT"}, true},
		"password":       {link{Password: "a"}, link{Password: "b"}, true},
		"owner":          {link{}, link{History: client.LinkHistory{Owner: new("ann")}}, true},
		"condition":      {link{Rules: []client.Rule{{Device: "ios"}}}, link{Rules: []client.Rule{{Device: "android"}}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			tt.first.Alias = "sale"
			tt.second.Alias = "sale"

			var a Aliases
			check.NoError(t, a.Claim(Row{Line: 1, Link: tt.first}))
			if err := a.Claim(Row{Line: 2, Link: tt.second}); (err != nil) != tt.isRefused {
				t.Errorf("Claim = %v, want an error: %t", err, tt.isRefused)
			}
		})
	}
}

func TestAliasesForgetOnlyBeyondTheirWindow(t *testing.T) {
	a := Aliases{Window: 3}
	claim := func(n int, url string) error {
		return a.Claim(Row{Line: 1, Link: client.NewLink{Alias: strconv.Itoa(n), URL: url}})
	}

	for n := range 20 {
		check.NoError(t, claim(n, "first"))
		check.Error(t, claim(max(0, n-a.Window), "second"))
	}
	check.NoError(t, claim(0, "second"))
}
