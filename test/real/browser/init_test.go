package browser

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// The page says what an empty cluster waits for, and works without a reload once an admin has acted.
func TestUninitializedCluster(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	node := proc.Layout{Nodes: 1, Uninitialized: true}.Start(t).Nodes[0]

	p := open(t, 360, node.URL+"/#links")
	p.shows("#health[data-state=bad]", "Not initialized")
	p.lists("#banner .command code", "kgs snapshot restore FILE --addr "+node.URL+"|kgs cluster init --addr "+node.URL)
	p.accessible("not-initialized")

	command(t, node, "", "cluster", "init", "--timeout", "1m")
	p.shows("#health[data-state=good]", "Healthy")
	p.until(`document.querySelector("#banner").hidden && !$("#main").innerText.includes("This works once")`)
	p.until(`$("#create")`)
	p.offers("Keys|Vouchers|Links|Visits|Tags|Status|Domains|Webhooks|API")
	p.quiet("status of 503")
}

// One page stays open through a long downtime, a total loss, a restore, and the steps after it.
func TestAPageThroughAPauseAndALoss(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	node := proc.Layout{Nodes: 1, Uninitialized: true, Args: []string{"--max-downtime", "1s"}}.Start(t).Nodes[0]
	kgs := func(line string) string { return command(t, node, "", strings.Fields(line)...) }
	backup := filepath.Join(t.TempDir(), "backup")
	kgs("cluster init --timeout 1m")
	kgs("keyspace create orders --alphabet digits --length 6 --standalone")
	kgs("keyspace create gifts --alphabet digits --length 12 --redeemable")
	code := strings.TrimSpace(kgs("keys take --keyspace gifts"))
	kgs("snapshot save " + backup)
	kgs("codes redeem " + code + " --keyspace gifts --reference order-1")

	// The downtime is the subject of this test.
	node.Stop()
	time.Sleep(1100 * time.Millisecond)
	node.Start()
	node.WaitReady(check.Patience)

	p := open(t, 360, node.URL+"/ui/#keys")
	p.shows("#banner", "redemptions are paused")
	p.lists("#spaces .badge", "Paused|Paused")
	p.accessible("paused-keys")
	p.click("[data-key=orders] .name")
	p.lists("#keyspace-warnings .command code", "kgs cluster resume --addr "+node.URL+"|"+
		"kgs cluster resume --rolled-back --addr "+node.URL+"|kgs cluster recover --data-dir DIR --floor auto")
	p.until(`$$("#keyspace-warnings time").length === 2`)
	p.accessible("paused-keyspace")

	// A code that was looked up follows the end of the pause.
	p.part("vouchers")
	p.enter("#check-code [name=code]", code)
	p.shows("#code-state .notice", "ends the pause")
	p.shows("#banner", "redemptions are paused")
	p.accessible("paused-vouchers")
	kgs("cluster resume --yes")
	p.until(`!$("#banner") && !$("#code-state .notice")`)
	p.shows("#code-state", "order-1")

	// No view shows what is lost.
	p.part("keys")
	p.shows("#spaces", "orders")
	node.Kill()
	check.NoError(t, os.RemoveAll(node.Dir))
	node.Start()
	p.shows("#health", "Not initialized")
	p.until(`$("#keys").innerText.trim() === "Keys"`)
	p.accessible("lost-keys")

	kgs("snapshot restore " + backup + " --yes")
	p.shows("#spaces", "Suspended")
	p.part("vouchers")
	p.shows("#code-state .badge", "Valid")

	// A step that is done keeps its place.
	p.part("cluster")
	p.shows("#steps li:nth-child(8)", "let gifts redeem again")
	kgs("keyspace update gifts --accept-lost-redemptions")
	p.shows("#steps li:nth-child(8)", "let gifts redeem again. Done")
	p.shows("#steps li:nth-child(9)", "kgs codes redeem")
	p.accessible("steps-done")
}

// One page stays open while a new cluster gets a backup, and while its leader, which serves the page, is frozen.
func TestAPageThroughARestoreAndAFreeze(t *testing.T) {
	t.Parallel()
	lost := single(t)
	backup := filepath.Join(t.TempDir(), "backup")
	command(t, lost, "", "domains", "add", "go.example")
	command(t, lost, "", "links", "create", "https://go.dev/", "--alias", "kept", "--domain", "go.example")
	command(t, lost, "", "snapshot", "save", backup)
	lost.Kill()

	c := proc.Layout{Nodes: 3, Uninitialized: true, DefaultAuth: true}.Start(t)
	c.AwaitToken()
	own := c.Leader()
	p := open(t, 1280, own.URL+"/ui/#links")
	p.shows("#token-source code", "sudo cat /")
	p.signIn(c.Token, "admin")
	p.shows("#health", "Not initialized")
	p.lists("#banner .command code", "kgs snapshot restore FILE --addr "+own.URL+" --token-file TOKEN_FILE|"+
		"kgs cluster init --addr "+own.URL+" --token-file TOKEN_FILE")

	// The page learns the backup's domains and links.
	command(t, own, c.Token, "snapshot", "restore", backup, "--yes")
	p.until(`$('[data-key="go.example/kept"]') && $("#create [name=domain]")`)
	p.offers("Keys|Vouchers|Links|Visits|Tags|Status|Domains|Webhooks|Tokens|API")
	p.part("keys")
	p.until(`$("#take-keys")`)

	// The freeze lasts until the other nodes say that they cannot call this one.
	p.part("cluster")
	p.shows("#verdict", "can lose 1 more node")
	own.Signal(syscall.SIGSTOP)
	defer own.Signal(syscall.SIGCONT)
	p.shows("#history", "no contact with "+own.ID)
	for _, other := range c.Nodes {
		if other != own {
			other.WaitReady(check.Patience)
		}
	}

	own.Signal(syscall.SIGCONT)
	p.shows("#history", "connected to the cluster again")
	p.until(`!$("#banner") && $("#verdict").innerText === "can lose 1 more node"`)
	if history := p.text("#history"); strings.Contains(history, "firewall") {
		t.Errorf("the events blame the other nodes:\n%s", history)
	}
}
