package browser

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/pebble"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// The domains show their certificates without a reload, and an admin retries a failed order.
func TestCertificates(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	ca := pebble.Start(t, 0)
	ca.Resolve("typo.example", false)
	node := proc.Layout{Nodes: 1, Args: append(ca.Args("s.example"), "--auth", "off"), ArgsOf: ca.NodeArgs}.Start(t).Nodes[0]
	command(t, node, "", "domains", "add", "typo.example")
	const row = `#domain-list [data-key="typo.example"]`
	var p *page
	for _, width := range widths {
		p = open(t, width, node.URL+"/ui/#domains")
		p.shows(row, "DNS records point to the cluster")
		p.shows(row+" .badge", "No certificate")
		p.accessible("certificates")
	}
	orders := len(ca.Ordered())
	p.click(row + " button")
	p.choose("#menu", "Retry certificate")
	check.AwaitTrue(t, "another order", func() bool { return len(ca.Ordered()) > orders })
	p.quiet()
}
