package browser

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The page says the same for the sentence of an older node as for the members of a newer one, whose
// sentence may have any wording.
func TestProblemsOfOlderAndNewerNodes(t *testing.T) {
	t.Parallel()
	p := open(t, 1280, single(t).URL+"/ui/#links")
	p.lists("#link-count", "0 links")
	p.run(`import(new URL("problem.js", document.querySelector("script[type=module]").src)).then((module) => { window.problem = module.problem })`)
	p.until("window.problem")

	for _, tt := range []struct{ code, oldDetail, members, want string }{
		{"invalid_request", `field "title": want a string`, `field: "title", hint: "want a string"`, "Title: use a string"},
		{"invalid_request", `ttl "x": want a day`, `field: "ttl", hint: "want a day"`, "Valid for: use a day"},
		{"invalid_url", "too long", `field: "url", hint: "too long"`, "Long URL: too long"},
		{"invalid_url", "to: too long", `field: "to", hint: "too long"`, "New beginning: too long"},
		{"invalid_url", "root_url: too long", `field: "root_url", hint: "too long"`, "Home page: too long"},
		{"invalid_url", "rule 2: URL: too long", `rule: 2, field: "url", hint: "too long"`, "Rule 2: Redirect to: too long"},
		{"domain_not_found", "go.example; an admin can add it", `domain: "go.example"`, "Domain: go.example does not exist"},
		{"domain_exists", "go.example", `domain: "go.example"`, "Domain: go.example exists already"},
		{"alias_taken", "a was deleted, and stays reserved", `reserved: true`, "Alias: its link was deleted"},
		{"links_due", "1000 or more; repeat", `due: 1000, more_due: true`, "This deletes 1000 or more of"},
	} {
		older := fmt.Sprintf(`problem({ code: %q, detail: %q }).message`, tt.code, tt.oldDetail)
		check.Contains(t, evaluate[string](p, older), tt.want)

		newer := fmt.Sprintf(`problem({ code: %q, detail: "name: 7 other words", %s }).message`, tt.code, tt.members)
		check.Contains(t, evaluate[string](p, newer), tt.want)
	}

	for _, tt := range []struct{ code, oldDetail, field string }{
		{"invalid_url", "rule 2: URL: too long", "url"},
		{"invalid_request", `rule 2: language "x": want a code`, "languages"},
		{"invalid_request", `rule 2: country "x": want a code`, "countries"},
		{"invalid_request", "rule 2: it would never apply", "before"},
	} {
		older := fmt.Sprintf(`problem({ code: %q, detail: %q }).field`, tt.code, tt.oldDetail)
		newer := fmt.Sprintf(`problem({ code: %q, detail: "other words", hint: "more", rule: 2, field: %q }).field`, tt.code, tt.field)
		for _, script := range []string{older, newer} {
			if got, want := evaluate[string](p, script), tt.field+"-2"; got != want {
				t.Errorf("%s = %q, want %q", script, got, want)
			}
		}
	}
}
