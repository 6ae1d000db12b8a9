package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// A user moves the leadership, and sees the leader die and another node take over. Then the majority is lost, and
// the node that serves the page goes down and comes back.
func TestCluster(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	c := proc.Start(t, 3)
	own := c.Leader()
	others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *proc.Node) bool { return n == own })
	p := open(t, 360, own.URL+"/#links")
	p.shows("#health[data-state=good]", "Healthy")
	p.click("#health")
	p.shows("#verdict", "can lose 1 more node")
	p.shows("#warning-count", "no warnings")
	p.until(`$$(".upkeep").filter((el) => /free disk\s+[\d.,]+\s\wiB of /.test(el.innerText)).length === 3`)
	if p.text("#leads") == others[0].ID+" leads" { // a stall has caused an election
		slices.Reverse(others)
	}
	leader := others[0]
	p.choose("[data-node="+leader.ID+"]", "Make leader")
	p.click("dialog .primary")
	// The cluster refuses a transfer if a node stalls for a second, and the next ones for a while.
	p.until(`!document.querySelector("dialog") || $("dialog .fault")?.textContent.includes("leadership") && $("dialog .primary").click()`)
	p.shows("#leads", leader.ID+" leads")

	p.run(`$(".node a").focus()`)
	leader.Kill()
	p.shows(".node[data-state=down]", leader.ID)
	p.shows("#health[data-state=tight]", leader.ID+" is down")
	p.until(fmt.Sprintf(`/^(?!%s)n\d leads$/.test($("#leads").innerText)`, leader.ID))
	next, _, _ := strings.Cut(p.text("#leads"), " ")
	p.shows("#history", next+" was elected leader")
	p.shows("#verdict", leader.ID+" is unhealthy, so one more failure stops all writes")
	p.shows("#warnings", "incomplete")
	p.focused(".node a")
	proc.Until(t, 30*time.Second, func() (bool, string) {
		out, verdict := command(t, own, "", "cluster", "status"), p.text("#verdict")
		return strings.Contains(out, ": "+verdict+"\n"), fmt.Sprintf("the page shows %q, kgs cluster status:\n%s", verdict, out)
	})
	p.accessible("leader-dead")
	p.quiet("status of 50", "409 (Conflict) "+own.URL+"/v1/cluster/transfer")

	command(t, own, "", "links", "create", "https://go.dev/", "--alias", "kept")
	others[1].Kill()
	p.shows("#health[data-state=bad]", "No majority")
	p.shows("#warnings li:first-child", "kgs status --addr")
	p.shows("#banner", "only the view of "+own.ID)
	p.shows("#banner", "at another node: ")
	p.run(`scrollTo(0, 0)`)
	p.accessible("no-majority")
	p.part("links")
	p.shows("#link-list", "/kept")
	p.shows("#banner", "Most links still redirect")

	// Shorten gives up after one attempt, and says why.
	p.run(`window.posts = 0;
		const realFetch = fetch;
		window.fetch = (url, request) => { posts += request.method === "POST"; return realFetch(url, request); };
		$("#create [name=url]").value = "https://go.dev/doc"`)
	p.click("#create .primary")
	p.shows("#create .fault", "This node reaches no majority, so this does not work right now")
	p.until(`posts === 1`)
	p.accessible("shorten-without-majority")

	p.part("cluster")
	own.Kill()
	p.shows("#banner", "at another node: ")
	p.shows("#health[data-state=bad]", "Reconnecting")
	p.accessible("reconnecting")
	for _, n := range c.Nodes {
		n.Start()
	}
	p.shows("#verdict", "can lose 1 more node")
	p.until(`!$("#banner") && $("#health[data-state=good]")`)
}

// A load balancer gives the stream, and the next requests, to a node that is cut off.
func TestClusterLooksPastACutOffNode(t *testing.T) {
	t.Parallel()
	p := open(t, 360, single(t).URL+"/ui/#cluster")
	p.shows("#leads", "n1 leads")

	p.run(`window.streams = 0; window.asked = 0`)
	p.run(`AbortSignal.timeout = () => new AbortController().signal; 0`) // a busy machine must not end the search
	p.intercept(`
		const isStream = url.endsWith("v1/cluster/watch");
		const isCutOff = isStream ? ++streams === 1 : url.endsWith("v1/cluster") && ++asked <= 3;
		if (!isCutOff) return;

		const status = await (await node("../v1/cluster")).json();
		const silent = ["n2", "n3"].map((id) => ({ id, role: "follower", http: "" }));
		const text = JSON.stringify({ ...status, leader: "", nodes: [...status.nodes, ...silent] });
		return new Response(isStream ? "event: cluster\ndata: " + text + "\n\n" : text)`)
	p.reread()

	p.until(`streams >= 2`)
	if history := p.text("#history"); strings.Contains(history, "no leader") {
		t.Errorf("the page has believed the cut-off node:\n%s", history)
	}
}

// A lost node returns to a recovery that has no changes, so neither stops.
func TestClusterWithTwoSides(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	c := proc.Start(t, 2)
	survivor := c.Nodes[0]
	for _, n := range c.Nodes {
		n.Kill()
	}
	command(t, survivor, "", "cluster", "recover", "--data-dir", survivor.Dir, "--yes")
	for _, n := range c.Nodes {
		n.Start()
	}
	survivor.WaitReady(30 * time.Second)

	p := open(t, 360, survivor.URL+"/#links")
	p.shows("#health", "Steps to finish")
	p.click("#health")
	p.shows("#warnings", "KgsOtherSide")
	p.shows(".node .problem", "Another side of this cluster runs on n2 at ")
}

// The Cluster view begins with the warnings of the API, as text, and marks the facts of a node that they are about.
// All warnings but the first, and the steps, are as a node of release 0.15.0 sends them.
func TestWarnings(t *testing.T) {
	t.Parallel()
	node := single(t)
	for _, width := range widths {
		p := open(t, width, node.URL+"/ui/#cluster")
		p.inventCluster(newestCommands)
		p.run(`Object.assign(cluster.nodes[0], {
				disk_free_bytes: 1.5 * 2 ** 30, disk_total_bytes: 100 * 2 ** 30,
				last_backup_at: new Date(Date.now() - 3.5 * 3600e3), certificate_expires_at: "2999-01-31T12:00:00Z",
			});
			const disk = { name: "KgsDiskLow", node: "n1", parts: {
				headline: "n1 has <b>little</b> room",
				cause: "cannot write 2027-03-01T12:00:00Z" + "long".repeat(40),
				advice: [{ text: "It was full at 2027-03-01T12:00:00Z.", command: "df -h /" + "long".repeat(40) }],
			} };
			send([space({ name: "s0" })], [disk, ...Array.from({ length: 6 }, (_, i) => warning("KgsKeysLow", "s" + i))])`)

		p.lists("#health-text, #warning-count", "7 warnings|7 warnings")
		p.lists("#warnings li:nth-child(-n+2) .message", "n1 has <b>little</b> room|The key space s0 has few keys left")
		p.shows("#warnings .cause", "cannot write 2027-03-01T12:00:00Z")
		p.lists("#warnings .advice", "It was full at 1 Mar 2027, 17:30.")
		p.shows(".upkeep", "free disk 1.5 GiB of 100 GiB last backup 3 h ago certificate ends 31 Jan 2999")
		p.until(`$$(".upkeep .warn").length === 1 && $(".upkeep .warn").textContent.includes("GiB")`)
		p.accessible("warnings")

		p.until(`$$("#warnings li").length === 5`)
		p.choose("#warnings", "Show all 7")
		p.until(`$$("#warnings li").length === 7`)

		p.run(`navigator.clipboard.writeText = async (text) => { window.copied = text; }`)
		p.click("#warnings li:nth-child(2) button")
		p.until(`copied === "kgs keyspace update s0 --grow=true --addr " + location.origin`)
		p.click("#warnings a")
		p.shows("#keyspace-warnings", "s0 has few keys left")

		p.run(`cluster.steps = [{ text: "Exclude the keys.", command: "kgs keys exclude - < FILE" }, { text: "Wait." }]; send(spaces, [])`)
		p.lists("#health-text", "Steps to finish")
		p.part("cluster")
		p.lists("#steps :is(.advice, code)", "Exclude the keys.|kgs keys exclude - --addr "+node.URL+" < FILE|Wait.")
		p.accessible("steps")

		p.run(`delete cluster.steps; send(spaces, [])`)
		p.lists("#health-text, #warnings li, #steps li", "Healthy")
		p.quiet()
	}
}
