package browser

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// The page shows exactly what the token's role allows, and nothing once the token is forgotten or revoked.
func TestRoles(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "links", "create", "https://go.dev/", "--alias", "by-admin")
	tokens, ids := map[string]string{"admin": admin}, map[string]string{}
	for _, role := range []string{"read", "keys", "write"} {
		tokens[role], ids[role] = tokenOf(t, node, admin, role)
	}
	command(t, node, tokens["write"], "links", "create", "https://go.dev/", "--alias", "writers")
	p := open(t, 1280, node.URL+"/ui/#links")
	const look, change = "Visits and QR code|Copy short link", "Visits and QR code|Copy short link|Duplicate|Edit|Redirect rules|Pause|Delete"
	for _, tt := range []struct{ role, nav, forms, own, others string }{
		{"admin", "Status|Domains|Webhooks|Tokens|", "new-space take-keys create", change, change},
		{"write", "Status|", "take-keys create", change, look + "|Duplicate"},
		{"keys", "Status|", "take-keys", look, look},
		{"read", "Status|", "", look, look},
	} {
		p.signIn(tokens[tt.role], tt.role)
		p.offers("Keys|Vouchers|Links|Visits|Tags|" + tt.nav + "API")
		p.part("keys")
		p.until(`$("#spaces tr")`)
		const forms = `$$("#create, #new-space, #take-keys").map((el) => el.id)`
		got := evaluate[[]string](p, forms)
		p.part("links")
		got = append(got, evaluate[[]string](p, forms)...)
		if strings.Join(got, " ") != tt.forms {
			t.Errorf("%s has the forms %q, want %q", tt.role, got, tt.forms)
		}
		for key, items := range map[string]string{"writers": tt.own, "by-admin": tt.others} {
			p.click("#links-title", "[data-key="+key+"] .col-menu button")
			p.lists("#menu button", items)
		}
		p.signOut()
		p.until(`!document.body.textContent.includes("by-admin")`)
	}
	p.signIn(tokens["read"], "read")
	command(t, node, admin, "token", "revoke", ids["read"])
	p.reread()
	p.shows("#sign-in .fault", "revoked")
	p.quiet("status of 401", "status of 503")
}

// A token for one key space gets only its keys and codes, and a token for one domain gets no codes.
func TestLimitedTokens(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "keyspace", "create", "gifts", "--alphabet", "hex", "--length", "12", "--redeemable", "--restricted")
	limited := func(limit ...string) string {
		return regexp.MustCompile(`kgs_\S+`).FindString(command(t, node, admin, append([]string{"token", "create", "--role", "keys"}, limit...)...))
	}
	p := open(t, 360, node.URL+"/ui/#links/sale")
	p.signIn(limited("--keyspace", "gifts"), "keys")
	p.offers("Keys|Vouchers|Status|API")
	p.lists("#health-text, #spaces .name", "Healthy|gifts")
	p.part("cluster")
	p.shows("#warnings", "only some warnings")
	p.accessible("limited-warnings")
	p.part("keys")
	p.click("#spaces .name")
	p.lists("#keyspace-actions button", "Vouchers")
	p.until(`$("#keyspace-chart .chart")`)
	p.part("vouchers")
	p.click("#issue-codes")
	p.enter("dialog [name=label]", "spring")
	code := strings.Fields(p.download(func() { p.choose("#issued", "Download") }))[0]
	p.enter("#check-code [name=code]", code)
	p.shows("#code-state .badge", "Valid")
	p.click("#code-list .col-menu button")
	p.lists("#menu button", "Batches with this label|Redemptions of this label|Revoke")
	p.press(kb.Escape)
	p.shoot("keyspace-token")
	p.part("cluster")
	p.shows("#leads", "n1 leads")
	p.signOut()

	p.signIn(limited("--keyspace", "gifts", "--checkout"), "keys")
	p.offers("Vouchers|Status|API")
	p.part("vouchers")
	p.lists("#health-text, #vouchers button", "Healthy|Look up")
	p.enter("#check-code [name=code]", code)
	p.lists("#code-state .acts button", "Redeem")
	p.signOut()

	p.signIn(limited(), "keys")
	p.shows("#no-vouchers", "restricted to admins")
	p.lists("#vouchers button", "")
	p.run(`location.hash = "#keys/gifts"`)
	p.until(`$("#keyspace-figures") && !$("#keyspace-chart .chart")`)
	p.signOut()

	p.signIn(limited("--domain", "default"), "keys")
	p.part("keys")
	p.offers("Keys|Links|Visits|Tags|Status|API")
	p.click("#take-keys")
	p.lists("dialog h2", "Take keys of default")
	p.shoot("domain-token")
	p.run(`location.hash = "#keys/default"`)
	p.until(`$("#keyspace-figures") && !$("#keyspace-chart .chart")`)
	p.quiet("status of 401", "403 (Forbidden) "+node.URL+"/v1/cluster/watch", "403 (Forbidden) "+node.URL+"/v1/keyspaces?", "status of 503")
}

func TestTokens(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	p := open(t, 1280, node.URL+"/ui/#tokens")
	p.signIn(admin, "admin")
	p.do(chromedp.Reload())
	p.until(`$("#token-list li") && !(JSON.stringify(localStorage) + document.cookie + location).includes("kgs_")`)

	p.fill("#new-token [name=name]", "short")
	p.enter("#new-token [name=ttl]", "soon")
	p.shows("#new-token .fault", "Valid for: ")
	p.enter("#new-token [name=ttl]", "1s")
	p.shows("#made-token", "kgs_")
	p.run(`navigator.clipboard.writeText = async () => {}`)
	p.choose("#made-token", "Copy token")
	p.until(`$("#token-list").innerText.includes("expired ") || !($("#progress") || document.dispatchEvent(new Event("kgs-self")))`)

	// If the response to a creation is lost, the page shows the token instead of creating another one.
	p.intercept(`if (options.method === "POST" && await node(url, options)) throw new Error("cut off")`)
	p.enter("#new-token [name=name]", "lost")
	p.shows("#new-token .fault", "Check before")
	p.click(`[aria-label="Revoke lost"]`)
	p.confirm()
	p.until(`!$("#token-list").innerText.includes("lost")`)

	// A remembered token works in other tabs, until one of them forgets it.
	p.signOut()
	p.click("[name=remember]")
	p.signIn(admin, "admin")
	other := openTab(t, p.ctx, 1280, node.URL+"/ui/#links")
	other.shows("#role", "admin")
	docs := openTab(t, p.ctx, 1280, node.URL+"/docs")
	docs.until(`document.getElementById("token").value`)
	other.signOut()
	docs.until(`!document.getElementById("token").value`)
	p.until(`$("#sign-in") && localStorage.length === 0`)
}

// A shop gets one token for its links, its order numbers and its checkout.
func TestATokenForSeveralKeyspaces(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	kgs := func(line string) string { return command(t, node, admin, strings.Fields(line)...) }
	kgs("keyspace create orders --alphabet digits --length 9")
	kgs("keyspace create gifts --alphabet hex --length 12 --prefix G- --redeemable")
	code := regexp.MustCompile(`G-\w{12}`).FindString(kgs("codes issue --keyspace gifts"))

	p := open(t, 1280, node.URL+"/ui/#tokens")
	p.signIn(admin, "admin")
	p.fill("#new-token [name=role]", "write")
	p.click("#new-token [value=default]", "#new-token [value=orders]", "#new-token [value=default]")
	p.until(`!$("#new-token [name=checkout]")`)
	p.click("#new-token [value=gifts]")
	p.shows("#token-rights", "take keys of orders; issue, redeem and revoke codes of gifts.")
	p.click("#new-token [name=checkout]")

	// An editor cannot have these limits, but they are back with the earlier role.
	p.fill("#new-token [name=role]", "editor")
	p.shows("#token-rights", "change all links; take keys, and issue, redeem and revoke codes, of all key spaces")
	p.fill("#new-token [name=role]", "write")
	const rights = "read and create links, and change its own; take keys of orders; verify, redeem and undo codes of gifts"
	p.lists("#token-rights", "This token will be able to "+rights+".")
	p.accessible("token-form")

	p.click("#new-token .primary")
	p.shows("#made-token", rights)
	p.shows("#token-list", rights)
	p.shows("#token-rights", "able to read links")
	p.shoot("new-token")
	shop := strings.TrimSpace(p.download(func() { p.choose("#made-token", "Download") }))

	p.signOut()
	p.signIn(shop, "write")
	p.offers("Keys|Vouchers|Links|Visits|Tags|Status|API")
	p.lists("#spaces .name", "orders")
	p.part("vouchers")
	p.enter("#check-code [name=code]", code)
	p.lists("#code-state .acts button, #issue-codes", "Redeem")
}

// Without its chosen domain, the form would ask for a token for all domains.
func TestTheTokenFormKeepsADeletedDomain(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "domains", "add", "go.example")
	p := open(t, 1280, node.URL+"/ui/#tokens")
	p.signIn(admin, "admin")
	p.fill("#new-token [name=domain]", "go.example")

	command(t, node, admin, "domains", "delete", "go.example")
	p.reread()
	p.until(`document.querySelector("#visit-domain").length === 0`)
	p.click("#new-token .primary")
	p.shows("#new-token .fault", "go.example does not exist")
}
