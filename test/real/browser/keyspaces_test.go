package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// newestCommands is the command set of a cluster whose upgrade is complete.
const newestCommands = int(cmdset.Newest)

// The card of a key space follows it from the first key to the last.
func TestKeysRunOut(t *testing.T) {
	t.Parallel()
	node := single(t)
	kgs := func(line string) { command(t, node, "", strings.Fields(line)...) }
	kgs("keyspace create orders --alphabet digits --length 6 --prefix O-")

	const card = ".space[data-key=orders] "
	p := open(t, 1280, node.URL+"/ui/#keys")
	p.lists(card+".figure", "0|1,000,000|no end in sight")
	p.lists("#health-text", "Healthy")

	kgs("keys take --keyspace orders")
	p.shows(card+"summary", "1 issued + 999,999 left = 1,000,000 keys")
	p.shows(card+"[data-key=lasts]", "a guess from only")
	p.lists("#health-text", "Healthy")
	p.click(card + "summary")
	p.until(`/^\([1-9]/.test($("` + card + `[data-key=buffered] td").textContent)`)

	kgs("keyspace update orders --floor 998000")
	p.until(`$("` + card + `[data-key=burned] td").textContent !== "0"`) // the details are still open
	p.shows(card+".shortage", "No more than a quarter")
	p.lists("#health-text", "Keys run low")

	left := strings.ReplaceAll(p.text(card+".answers [data-key=left] .figure"), ",", "")
	kgs("keys take --keyspace orders -n " + left)
	p.lists(card+".shortage.bad", "This key space is empty: it issues no more keys.")
	p.shows(card+"[data-key=lasts]", "none")
	p.lists("#health-text", "Keys run out")
	p.quiet()
}

// streamKeyspaces replaces the stream of events. The cluster has the given command set, and send(keyspaces) in the page
// sends an event.
func (p *page) streamKeyspaces(commands int) {
	p.t.Helper()
	p.run(`window.send = null`)
	p.intercept(fmt.Sprintf(`if (!url.includes("cluster/watch")) return;
		const status = { ...await (await node("../v1/cluster")).json(), commands: %d };
		return new Response(new ReadableStream({ start(body) {
			const event = (name, data) => body.enqueue(new TextEncoder().encode("event: " + name + "\ndata: " + JSON.stringify(data) + "\n\n"));
			const beat = setInterval(() => event("cluster", status), 1000);
			event("cluster", status);
			window.send = (keyspaces) => event("keyspaces", { keyspaces });
			options.signal.onabort = () => { clearInterval(beat); body.close(); };
		} }))`, commands))
	p.reread()
	p.until("send")
}

// inventedKeyspace defines space(fields), which returns a key space of a million keys as the API does.
const inventedKeyspace = `window.space = (fields) => ({
	name: "orders", alphabet: "0123456789", length: 6, size: 1e6, issued: 0, left: 1e6, returned: 0, lost: 0, burned: 0,
	excluded: 0, blocked: 0, aliases: 0, buffered: 0, rate: 0, exhausted_in_seconds: null, ...fields,
})`

// These states take weeks or an upgrade to reach.
func TestKeyspaceCards(t *testing.T) {
	t.Parallel()
	p := open(t, 1280, single(t).URL+"/ui/#keys")
	p.run(inventedKeyspace)
	p.streamKeyspaces(newestCommands)

	for _, c := range []struct{ fields, figures, text, health string }{
		{
			fields:  `issued: 749999, left: 250001, rate: 0.01, exhausted_in_seconds: 25e6`,
			figures: "749,999|250,001|289 days",
			text:    "at 860 keys a day",
			health:  "Healthy",
		},
		{
			fields:  `issued: 750000, left: 250000, rate: 0.01, exhausted_in_seconds: 25e6`,
			figures: "750,000|250,000|289 days",
			text:    "No more than a quarter of the keys is left.",
			health:  "Keys run low",
		},
		{
			fields:  `issued: 120, left: 999880, rate: 1, exhausted_in_seconds: 999880`,
			figures: "120|999,880|12 days",
			text:    "a guess from only 2 minutes of use",
			health:  "Healthy",
		},
		{
			fields:  `issued: 100000, left: 900000, rate: 1, exhausted_in_seconds: 900000`,
			figures: "100,000|900,000|10 days",
			text:    "At this rate the keys run out within 30 days.",
			health:  "Keys run low",
		},
		{
			fields:  `issued: 900000, left: 100000, rate: 1, exhausted_in_seconds: 100000`,
			figures: "900,000|100,000|1.2 days",
			text:    "and at this rate they run out",
			health:  "Keys run out",
		},
		{
			fields:  `issued: 900000, left: 100000, rate: 1, exhausted_in_seconds: 100000, grows: true`,
			figures: "900,000|100,000|1.2 days",
			text:    "then keys get longer",
			health:  "Healthy",
		},
		{
			fields:  `issued: 5, left: 999995, rate: 0.00001, blocked_words: 3`,
			figures: "5|at most 999,995|over 100 years",
			text:    "Left is an upper bound",
			health:  "Healthy",
		},
		{
			fields:  `issued: 999000, returned: 1000, left: 0, blocked_words: 3, exhausted_in_seconds: 0`,
			figures: "999,000|0|none",
			text:    "empty until its returned keys",
			health:  "Keys run out",
		},
		{
			fields:  `issued: 999000, returned: 1000, left: 0, first_back_at: "2999-01-01T10:00:00Z", last_back_at: "2999-01-02T09:00:00Z"`,
			figures: "999,000|0|none",
			text:    "1,000 returned keys can be issued again: the first from",
			health:  "Keys run out",
		},
		{
			fields:  `issued: 500, issued_uncertain: 400, left: 999500`,
			figures: "at most 500|999,500|no end in sight",
			text:    "400 keys had been used before",
			health:  "Healthy",
		},
		{
			fields:  `issued: undefined, left: undefined, used: 10000, buffered: 9000, lost: 300`, // from an older node
			figures: "at most 700|999,000|no end in sight",
			text:    "700 issued + 999,000 left + 300 lost = 1,000,000 keys",
			health:  "Healthy",
		},
	} {
		p.run(`send([space({ ` + c.fields + ` })])`)
		p.lists(".space .figure", c.figures)
		p.shows(".space", c.text)
		p.lists("#health-text", c.health)
	}

	// The pace comes from issued, not from rate, and ends without a further event.
	p.run(`let issued = 1000; window.issuing = setInterval(() => send([space({ issued: issued += 10, left: 1e6 - issued })]), 200)`)
	p.shows(".answers", "per second")
	p.run(`clearInterval(issuing)`)
	p.until(`!$(".answers").textContent.includes("per second")`)
	p.quiet()
}

func TestDetailsOfKeyspaces(t *testing.T) {
	t.Parallel()
	node := single(t)
	for _, width := range widths {
		p := open(t, width, node.URL+"/ui/#keys")
		p.run(inventedKeyspace)
		p.streamKeyspaces(newestCommands)
		p.run(`send([
			space({ issued: 600000, issued_uncertain: 20000, left: 200000, buffered: 9000, returned: 100, lost: 4000, burned: 150000,
				excluded: 45000, blocked: 899, aliases: 1, blocked_words: 2, rate: 0.02, exhausted_in_seconds: 1e7 }),
			space({ name: "huge", length: 18, size: 1e18, left: 1e18 }),
			space({ name: "long", length: 15, size: 1e15, issued: 123456789, left: 1e15 - 123456789, rate: 200 }),
			space({ name: "pins", issued: 1e6, left: 0, standalone: true, redeemable: true, codes: { redeemed: 7, revoked: 2, redemptions: 9 } }),
		])`)

		const card = ".space[data-key=orders] "
		p.shows(card+"summary", "600,000 issued + 200,000 left + 100 returned + 4,000 lost + 150,000 burned + 45,000 excluded + "+
			"899 blocked + 1 alias = 1,000,000 keys")
		p.click(card+"summary", "[data-key=long] summary")
		p.lists(card+"td", "600,000|200,000|(9,000)|100|4,000|150,000|45,000|899|1|1,000,000")
		p.shows("[data-key=huge] summary", "= about 1.0 quintillion keys")
		p.shows("[data-key=pins]", "7 without a use left, 2 revoked, 9 redemptions")
		p.accessible("keyspaces")
		p.quiet()
	}
}

func TestStandaloneKeyspaces(t *testing.T) {
	t.Parallel()
	p := open(t, 360, single(t).URL+"/ui/#keys")
	create := func(name, length string) {
		p.fill("#new-space [name=alphabet]", "digits")
		p.fill("#new-space [name=length]", length)
		p.enter("#new-space [name=name]", name)
	}

	create("pins", "6")
	p.shows("#new-space .fault", "could also be a key of default. Choose another length or prefix, or check “Standalone”")
	p.focused("#new-space [name=standalone]")
	p.click("#new-space [name=standalone]")
	p.shows("#new-space .about-standalone", "never become links")
	p.accessible("standalone")
	p.click("#new-space .primary")
	p.shows(".space[data-key=pins] header", "standalone")
	p.lists("#new-space-note", "")

	create("orders", "7")
	p.shows("#new-space-note", "default")
	p.shows(".space[data-key=default]", "set to grow, but cannot: a longer key could also be a key of orders.")
	p.until(`((box) => box.top > -1 && box.bottom < innerHeight)($("#new-space-note").getBoundingClientRect())`)

	// Nothing offers standalone until the last node knows it.
	p.streamKeyspaces(12)
	p.until(`!$("[name=standalone]")`)
	create("more", "6")
	p.shows("#new-space .fault", "Choose another length or prefix.")
	p.lists("#new-space-note", "")
	p.quiet("status of 409")
}
