package process

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc/releases"
)

// The numbers of the releases that introduced a feature.
const (
	firstWithDomains    = 2
	firstWithRules      = 2 // and passwords
	firstWithPauses     = 3
	firstWithVouchers   = 3
	firstWithExclusions = 5
)

// A frozenWriter uses the features that a release has, and notes the answers in a manifest.
// Nothing that it writes may expire, because the tests run for years.
type frozenWriter struct {
	api      plainAPI
	release  int
	round    int
	spaces   []string // that issue plain keys
	manifest manifest
	answers  *answers
}

func newFrozenWriter(api plainAPI, release releases.Release) *frozenWriter {
	w := &frozenWriter{
		api:     api,
		release: release.Number,
		spaces:  []string{"default"},
		manifest: manifest{
			AdminToken:   api.token,
			Tokens:       map[string]string{},
			BeforeBackup: newAnswers(),
		},
	}
	w.answers = &w.manifest.BeforeBackup
	return w
}

// write sends a request whose body is format with the arguments.
func (w *frozenWriter) write(route, format string, args ...any) json.RawMessage {
	w.api.t.Helper()
	return w.api.must(route, fmt.Sprintf(format, args...))
}

func (w *frozenWriter) createSpacesAndDomain() {
	w.createSpace(largeSpace, `"alphabet": "0123456789abcdefghjkmnpqrstvwxyz", "length": 9, "prefix": "o_", "check": true`)
	w.spaces = append(w.spaces, largeSpace)
	if w.release >= firstWithVouchers {
		w.createSpace(voucherSpace, `"alphabet": "23456789ABCDEFGH", "length": 14, "redeemable": true`)
	}
	if w.release >= firstWithDomains {
		w.write("POST /v1/domains", `{"name": "go.example.org"}`)
	}
}

func (w *frozenWriter) createSmallSpace() {
	w.createSpace(smallSpace, `"alphabet": "0123456789", "length": 7`)
	w.spaces = append(w.spaces, smallSpace)
}

func (w *frozenWriter) createSpace(name, settings string) {
	w.answers.Keyspaces["/v1/keyspaces/"+name] = w.write("POST /v1/keyspaces", `{"name": %q, %s}`, name, settings)
}

func (w *frozenWriter) resumeRedeeming() {
	if w.release >= firstWithVouchers {
		w.write("PATCH /v1/keyspaces/"+voucherSpace, `{"accept_lost_redemptions": true}`)
	}
}

// writeRound makes one write of each kind. Some of them change what the round before has written.
func (w *frozenWriter) writeRound() {
	w.round++
	w.writeLinks()
	w.writeTokens()
	for _, space := range w.spaces {
		w.writeKeys(space)
	}
	if w.release >= firstWithDomains {
		w.writeDomain()
	}
	if w.release >= firstWithVouchers {
		w.writeCodes()
	}
	if w.release >= firstWithExclusions {
		w.writeExclusions()
	}
}

func (w *frozenWriter) writeLinks() {
	create := func(name, fields string) {
		alias := fmt.Sprintf("%s-%d", name, w.round)
		w.answers.Links["/v1/links/"+alias] = w.write("POST /v1/links",
			`{"alias": %q, "url": "https://example.org/%s?q=1#top", %s}`, alias, alias, fields)
	}
	create("hats", `"title": "Hüte", "tags": ["sale", "winter"], "redirect": 301, "forward_query": true`)
	create("limited", `"max_visits": 7, "not_before": "2100-01-01T00:00:00Z", "expires_at": "2101-01-01T00:00:00Z"`)
	create("changed", `"title": "Before", "tags": ["sale"]`)
	create("deleted", `"tags": ["sale"]`)
	if w.release >= firstWithRules {
		create("app", `"rules": [{"url": "https://example.org/ios", "device": "ios", "languages": ["de"]}]`)
	}
	if w.release >= firstWithRules && w.round == 2 {
		create("locked", `"password": "open sesame"`)
	}
	if w.release >= firstWithPauses {
		create("paused", `"paused": true`)
	}
	for range 3 {
		w.answers.addGeneratedLink(w.write("POST /v1/links", `{"url": "https://example.org/generated/%d"}`, w.round))
	}

	if w.round > 1 {
		changed := fmt.Sprintf("/v1/links/changed-%d", w.round-1)
		w.answers.Links[changed] = w.write("PATCH "+changed, `{"url": "https://example.org/after", "title": "After", "tags": []}`)

		deleted := fmt.Sprintf("/v1/links/deleted-%d", w.round-1)
		w.api.must("DELETE "+deleted, "")
		delete(w.answers.Links, deleted)
		w.answers.Deleted = append(w.answers.Deleted, deleted)
	}
}

// addGeneratedLink notes a link whose key is from the default key space.
func (a *answers) addGeneratedLink(link json.RawMessage) {
	key := decodeAnswer[struct{ Key string }](link).Key
	a.Links["/v1/links/"+key] = link
	a.Issued["default"] = append(a.Issued["default"], key)
}

func (w *frozenWriter) writeTokens() {
	type token struct{ ID, Token string }
	kept := decodeAnswer[token](w.write("POST /v1/tokens", `{"role": "write", "name": "kept-%d"}`, w.round))
	w.manifest.Tokens[kept.Token] = "write"

	revoked := decodeAnswer[token](w.write("POST /v1/tokens", `{"role": "read", "name": "revoked-%d"}`, w.round))
	w.api.must("DELETE /v1/tokens/"+revoked.ID, "")
	w.manifest.Tokens[revoked.Token] = ""
}

func (w *frozenWriter) writeKeys(space string) {
	taken := decodeAnswer[takenKeys](w.write("POST /v1/keys", `{"keyspace": %q, "count": 20}`, space))
	kept, returned := taken.Keys[:15], takenKeys{taken.Receipt, taken.Keys[15:]}
	w.answers.Issued[space] = append(w.answers.Issued[space], kept...)

	w.write("POST /v1/keys/return", "%s", check.Must(json.Marshal(returned)))
	w.manifest.Returns = append(w.manifest.Returns, returned)
}

func (w *frozenWriter) writeDomain() {
	const domain = "/v1/domains/go.example.org"
	w.answers.Domains[domain] = w.write("PATCH "+domain, `{"root_url": "https://example.org/home/%d"}`, w.round)

	// The default domain has the same alias.
	path := fmt.Sprintf("/v1/links/hats-%d?domain=go.example.org", w.round)
	w.answers.Links[path] = w.write("POST /v1/links",
		`{"domain": "go.example.org", "alias": "hats-%d", "url": "https://example.org/other"}`, w.round)
}

func (w *frozenWriter) writeCodes() {
	change := func(action, code, state string) {
		if action == "revoke" {
			w.write("POST /v1/codes/revoke", `{"keyspace": %q, "code": %q}`, voucherSpace, code)
		} else {
			w.write("POST /v1/codes/"+action, `{"keyspace": %q, "code": %q, "reference": "order-%d"}`, voucherSpace, code, w.round)
		}
		w.answers.Codes[code] = state
	}

	for code, state := range w.answers.Codes {
		if state == "valid" {
			change("redeem", code, "redeemed")
			break
		}
	}

	taken := w.write("POST /v1/keys", `{"keyspace": %q, "count": 5, "label": "round-%d"}`, voucherSpace, w.round)
	codes := decodeAnswer[takenKeys](taken).Keys
	for _, code := range codes {
		w.answers.Codes[code] = "valid"
	}
	change("redeem", codes[0], "redeemed")
	change("redeem", codes[1], "redeemed")
	change("undo", codes[1], "valid")
	change("revoke", codes[2], "revoked")
}

func (w *frozenWriter) writeExclusions() {
	exclude := func(space string, keys ...string) {
		answer := w.write("POST /v1/keys/exclude", `{"keyspace": %q, "keys": %s}`, space, check.Must(json.Marshal(keys)))

		// The leader may have had such a key in its buffer.
		maybeIssued := decodeAnswer[struct {
			Keys []string `json:"maybe_issued"`
		}](answer).Keys
		keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(maybeIssued, key) })
		w.answers.Excluded[space] = append(w.answers.Excluded[space], keys...)
	}

	exclude("default", fmt.Sprintf("Taken%d", w.round))
	if slices.Contains(w.spaces, smallSpace) {
		var pins []string
		for i := range 10 {
			pins = append(pins, fmt.Sprintf("%d00000%d", w.round, i))
		}
		exclude(smallSpace, pins...)
	}
}
