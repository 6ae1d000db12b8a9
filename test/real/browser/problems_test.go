package browser

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The page words a problem from its members, so the sentence of the node may have any wording.
func TestProblemsAreWordedFromTheirMembers(t *testing.T) {
	t.Parallel()
	p := open(t, 1280, single(t).URL+"/ui/#links")
	p.lists("#link-count", "0 links")
	p.run(`import(new URL("problem.js", document.querySelector("script[type=module]").src)).then((module) => { window.problem = module.problem })`)
	p.until("window.problem")

	for _, tt := range []struct{ code, members, want string }{
		{"invalid_request", `field: "title", hint: "want a string"`, "Title: use a string"},
		{"invalid_request", `field: "ttl", hint: "want a day"`, "Valid for: use a day"},
		{"invalid_url", `field: "url", hint: "too long"`, "Long URL: too long"},
		{"invalid_url", `field: "to", hint: "too long"`, "New beginning: too long"},
		{"invalid_url", `field: "root_url", hint: "too long"`, "Home page: too long"},
		{"invalid_url", `rule: 2, field: "url", hint: "too long"`, "Rule 2: Redirect to: too long"},
		{"domain_not_found", `domain: "go.example"`, "Domain: go.example does not exist"},
		{"domain_exists", `domain: "go.example"`, "Domain: go.example exists already"},
		{"alias_taken", `reserved: true`, "Alias: its link was deleted"},
		{"links_due", `due: 1000, more_due: true`, "This deletes 1000 or more of"},
	} {
		script := fmt.Sprintf(`problem({ code: %q, detail: "name: 7 other words", %s }).message`, tt.code, tt.members)
		check.Contains(t, evaluate[string](p, script), tt.want)
	}

	// The node writes these details for the command line.
	for _, tt := range []struct{ code, title, detail, want string }{
		{"not_owner", "The caller does not own the link", "it belongs to ann", "You cannot change this link: it belongs to ann."},
		{"not_owner", "The caller does not own the link", "it has no owner; run kgs links bulk-update", "You cannot change this link: it has no owner."},
		{"last_admin", "", "create another one first: 78zPAkiH", "This is the last admin token. Create another one first."},
		{"code_redeemed", "The code has no use left", "the code has no use left", "The code has no use left"},
		{"invalid_keyspace", "", `name "a b": want 1 to 64 characters`, `Name "a b": use 1 to 64 characters`},
		{"keyspace_exhausted", "Too few keys", "the key space has no keys left: 3 are left", "Too few keys: 3 are left"},
	} {
		script := fmt.Sprintf(`problem({ code: %q, title: %q, detail: %q }).message`, tt.code, tt.title, tt.detail)
		if got := evaluate[string](p, script); got != tt.want {
			t.Errorf("%s = %q, want %q", script, got, tt.want)
		}
	}

	for _, tt := range []struct{ code, field string }{
		{"invalid_url", "url"},
		{"invalid_request", "languages"},
		{"invalid_request", "countries"},
		{"invalid_request", "before"},
	} {
		script := fmt.Sprintf(`problem({ code: %q, detail: "other words", hint: "more", rule: 2, field: %q }).field`, tt.code, tt.field)
		if got, want := evaluate[string](p, script), tt.field+"-2"; got != want {
			t.Errorf("%s = %q, want %q", script, got, want)
		}
	}
}
