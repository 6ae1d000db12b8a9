package browser

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The test reads the delay of the timer that makes the page stale, so it does not depend on timing. The page's clock
// stands at noon, and jumps by an hour when that timer fires.
func TestAHungNodeMakesThePageStale(t *testing.T) {
	t.Parallel()
	node := single(t)
	p := open(t, 1280, node.URL+"/ui/#cluster")
	p.shows("#health[data-state=good]", "Healthy")
	p.run(`const later = setTimeout, RealDate = Date;
		let now = "2030-01-01T12:00:00";
		window.Date = class extends RealDate { constructor(at = now) { super(at); window.hasReadClock = true; } };
		window.setTimeout = (work, ms) => later(() => {
			const wasStale = $("body.stale");
			now = "2030-01-01T13:00:00";
			work();
			now = "2030-01-01T12:00:00";
			if (!wasStale && $("body.stale")) window.silence = ms;
		}, ms)`)
	p.until(`hasReadClock && !$("body.stale")`)

	node.Signal(syscall.SIGSTOP)
	defer node.Signal(syscall.SIGCONT)
	p.shows("#health[data-state=bad]", "Reconnecting")
	p.until(`silence <= 5000`)
	p.shows("#banner", "No contact with n1 since 12:00:00")

	node.Signal(syscall.SIGCONT)
	p.until(`!$("#banner") && $("#health[data-state=good]")`)
}

func TestEventsAgreeWithTheHeadline(t *testing.T) {
	t.Parallel()
	p := open(t, 1280, single(t).URL+"/ui/#cluster")
	p.inventCluster(newestCommands)

	p.run(`for (const id of ["n2", "n3"]) cluster.nodes.push({ ...cluster.nodes[0], id, role: "follower" }); cluster.leader = ""`)
	p.lists("#leads", "No leader: election in progress")
	p.shows("#history", "no leader: election in progress")

	// A node that wakes from a freeze blames the others in one or two statuses.
	p.run(`const realNow = Date.now;
		Date.now = () => 0;
		for (const n of cluster.nodes.slice(1)) Object.assign(n, { healthy: false, problem: "check the firewalls" });
		window.letTimePass = () => { Date.now = realNow; }`)
	p.lists("#leads", "No leader")
	p.until(`!$("#history").innerText.match(/firewalls|too few/)`)

	p.run(`letTimePass()`)
	p.shows("#history", "n3 is unhealthy: check the firewalls")
	p.lists("#leads, #history li:first-child span", "No leader|no leader: too few voters are healthy")
}

func TestOutcomesOfRedeeming(t *testing.T) {
	t.Parallel()
	node := single(t)
	kgs := func(line string) string { return command(t, node, "", strings.Fields(line)...) }
	kgs("keyspace create gifts --alphabet crockford32 --length 12 --redeemable")
	words := strings.Fields(kgs("codes issue --keyspace gifts --uses 3"))
	code := words[len(words)-1] // after the note about the batch

	p := open(t, 1280, node.URL+"/ui/#vouchers")
	p.enter("#check-code [name=code]", code)
	redeem := func(reference string) {
		p.choose("#code-state", "Redeem")
		p.enter("dialog [name=reference]", reference)
	}

	// The page's own retry is no repeat.
	p.intercept(`if (url.endsWith("redeem") && !window.cut && await node(url, options)) return (window.cut = refuse(502, {}))`)
	redeem("order-1")
	p.until(`!$("dialog")`)
	p.shows("#code-state", "2 of 3")

	redeem("order-1")
	p.shows("dialog .report", "already redeemed with this reference. Nothing has changed.")
	p.choose("dialog", "Close")

	// A browser or a proxy can retry, and the page does not see that.
	p.intercept(`if (url.endsWith("redeem")) await node(url, options)`)
	redeem("order-2")
	p.shows("dialog .report", "already redeemed with this reference. That may have been this request, if its first answer was lost.")
	p.choose("dialog", "Close")
	p.intercept("")

	// Somebody else uses up the code.
	kgs("codes redeem --keyspace gifts --reference order-3 " + code)
	redeem("order-4")
	p.until(`$("dialog .fault")`)
	p.choose("dialog", "Cancel")
	p.lists("#code-state .badge", "Redeemed")
	p.shows("#code-state", "0 of 3")

	p.recordToasts()
	p.intercept(`if (url.endsWith("revoke") && cut && await node(url, options)) return (cut = null, refuse(502, {}))`)
	p.click("#code-list .col-menu button")
	p.choose("#menu", "Revoke")
	p.confirm()
	p.until(`said.includes("Revoked 1 code")`)
}

func TestOutcomesOfCreatingAKeyspace(t *testing.T) {
	t.Parallel()
	node := single(t)
	kgs := func(line string) { command(t, node, "", strings.Fields(line)...) }
	kgs("keyspace create orders --alphabet digits --length 9 --prefix O-")
	kgs("keyspace create former --alphabet digits --length 9 --prefix F-")
	kgs("keyspace update former --retired")

	p := open(t, 1280, node.URL+"/ui/#keys")
	create := func(name, prefix, length string) {
		p.run(`$("dialog")?.close()`)
		p.until(`!document.querySelector("dialog")`)
		p.run(`location.hash = "#keys"`)
		p.click("#new-space")
		p.fill("dialog [name=alphabet]", "digits")
		p.fill("dialog [name=prefix]", prefix)
		p.fill("dialog [name=length]", length)
		p.enter("dialog [name=name]", name)
	}

	create("orders", "O-", "9")
	p.lists("dialog .report", "orders exists already, so nothing was created.")
	create("orders", "O-", "10")
	p.shows("dialog .fault", "Name: a key space with other settings has it")
	create("tiny", "T-", "5")
	p.shows("dialog .fault", "fewer than the minimum of a million keys: raise the length to 6")

	create("former", "F-", "9")
	p.shows("dialog .report", "former exists already, so nothing was created. It is retired: to use it again, choose “Bring back”")
	p.choose("dialog", "Close")
	p.shows("#keyspace-actions", "Bring back")
}

func TestTheSecretOfANewToken(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "keyspace", "create", "gifts", "--alphabet", "hex", "--length", "12", "--redeemable")
	p := open(t, 1280, node.URL+"/ui/#tokens")
	p.signIn(admin, "admin")
	const gone = `!$("#made-token") && !document.body.textContent.match(/kgs_\w+_/)`

	p.enter("#new-token [name=name]", "first")
	p.shows("#made-token", "The token first Role read · does not expire · can read links; see all key spaces")
	p.refuseReload()

	// Neither the × nor the next token takes a secret away that the user has not copied.
	p.click("#made-token .close")
	p.choose("dialog", "Cancel")
	p.enter("#new-token [name=ttl]", "soon")
	p.shows("dialog", "The token first: Copy or download the token before")
	p.confirm()
	p.shows("#new-token .fault", "Valid for: ")
	p.until(gone)

	p.fill("#new-token [name=ttl]", "")
	p.enter("#new-token [name=name]", "second")
	p.shows("#made-token", "second")
	p.click(`[aria-label="Revoke second"]`)
	p.confirm()
	p.until(gone)

	p.clickOn(`$("#token-list .badge").closest("li").querySelector("button")`)
	p.shows("dialog", "revoking it signs you out")
}

func TestVouchersOfAKeyspaceThatIsClosed(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	kgs := func(line string) string { return command(t, node, admin, strings.Fields(line)...) }
	kgs("keyspace create gifts --alphabet hex --length 12 --prefix G- --redeemable --restricted=false")
	kgs("keyspace create staff --alphabet hex --length 12 --prefix S- --redeemable --restricted")
	code := regexp.MustCompile(`S-\w{12}`).FindString(kgs("codes issue --keyspace staff"))
	user, _ := tokenOf(t, node, admin, "keys")

	p := open(t, 1280, node.URL+"/ui/#vouchers?keyspace=gift")
	p.signIn(user, "keys")
	p.shows("#no-vouchers", "No key space for vouchers is called gift.")
	p.until(`!$("#issue-codes") && !$("#code-list")`)

	p.run(`location.hash = "#vouchers?keyspace=staff"`)
	p.shows("#no-vouchers", "staff is restricted")
	p.click("#no-vouchers a")
	p.until(`$("#issue-codes") && $("#code-space").value === "gifts"`)

	p.enter("#check-code [name=code]", code)
	p.shows("#code-state", "a key space that this token may not use")
	p.enter("#check-code [name=code]", "G-1")
	p.lists("#code-state .badge", "Mistyped")
}

func TestDownloadsOfCodes(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "keyspace", "create", "cards", "--alphabet", "digits", "--length", "16", "--redeemable")
	p := open(t, 1280, node.URL+"/ui/#vouchers")
	p.issue("2")

	p.download(func() { p.choose("#issued", "Download") })
	batch := regexp.MustCompile(`batch (\d+)`).FindStringSubmatch(p.text("#issued .dim"))[1]
	check.Equal(t, evaluate[string](p, "savedAs"), fmt.Sprintf("codes-cards-%s.txt", batch))

	p.act("batch "+batch, "Download the codes")
	p.download(func() { p.click("dialog .primary") })
	p.shows("dialog .report", "a spreadsheet may turn some of these codes into dates or numbers")
	p.choose("dialog", "Close")

	check.Contains(t, p.download(func() { p.click("#redemptions-csv") }), "\ufefftime,")
}

func TestTheIntervalOfAWebhook(t *testing.T) {
	t.Parallel()
	p := open(t, 1280, single(t).URL+"/ui/#webhooks")
	p.click("#add-webhook", `dialog [value="code.undone"]`)
	p.until(`!$("[name=visits_interval]")`)

	p.click(`dialog [value="code.undone"]`, `dialog [value="visits.counted"]`)
	p.until(`$("[name=visits_interval]")`)
}

func TestAVisitLimitAfterAnEarlierOne(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "links", "create", "https://go.dev/", "--alias", "few", "--max-visits", "3")
	for range 3 {
		visit(t, node.URL+"/few", "")
	}

	p := open(t, 1280, node.URL+"/ui/#links/few")
	limit := func(visits, want string) {
		t.Helper()
		p.choose("#link-actions", "Edit")
		p.fill("dialog [name=max_visits]", visits)
		p.confirm()
		p.shows("#link-facts", "Visit limit "+want)
	}

	limit("4", "1 of 4 left")
	limit("", "None")
	limit("3", "3 of 3 left")
	visit(t, node.URL+"/few", "")
}
